/**
 * Joins two tables on a cluster of four nodes, in containers of 512 MiB, and tells the most memory that one of them had. It needs Linux, and disk for four times the tables.
 *
 *     npx tsx test/bench/odps/large-join.ts [GiB of both tables together, default 10]
 */
import { createReadStream } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { DuckDBInstance } from '@duckdb/node-api';
import { formatBytes } from '../../../services/base/units.ts';
import { openCluster } from '../../helpers/cluster.ts';
import { connectSql } from './systems.ts';

/** Each row has a key and random numbers, which don't get smaller when they are packed. */
const COLUMNS = Array.from({ length: 11 }, (_, i) => `v${i}`);
const ROW_BYTES = 8 * (COLUMNS.length + 1);
const FILE_ROWS = 2_000_000;

const files = Math.ceil((Number(process.argv[2] ?? 10) * 2 ** 30) / 2 / ROW_BYTES / FILE_ROWS);
const rows = files * FILE_ROWS;
const test = await openCluster({ nodes: 4 });
let memoryBytesMax = 0;
const watching = setInterval(async () => {
  memoryBytesMax = Math.max(memoryBytesMax, ...(await peaksOfContainers()));
}, 500);
try {
  const bytes = (await storeTable('a', 'range')) + (await storeTable('b', `${rows - 1} - range`));
  console.log(`two tables of ${rows} rows, ${formatBytes(bytes)} together`);
  const sql = await connectSql(test.cluster.info);
  const isSame = COLUMNS.map((column) => `xor(a.${column}, b.${column})`).join(' | ');
  const query = `select count(*), count(*) filter (${isSame} = 0) from 'pangu://local/a' a join 'pangu://local/b' b using (id)`;
  for (const [line] of await sql.unsafe(`explain ${query}`).values()) if (/^(reads|runs|stage|estimate) /.test(line)) console.log(line);
  const startedMs = performance.now();
  const [counts] = await sql.unsafe(query).values();
  const isRight = counts!.every((count: string) => Number(count) === rows);
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  console.log(`${isRight ? 'right' : `WRONG: ${counts}`} after ${seconds} s; a container had at most ${formatBytes(memoryBytesMax)}`);
  await sql.end();
  process.exitCode = isRight ? 0 : 1;
} finally {
  clearInterval(watching);
  await test.stop();
}
process.exit();

/** Both tables have the same rows. @param number SQL for the number of a row, given its index `range`. @returns its bytes */
async function storeTable(name: string, number: string): Promise<number> {
  const connection = await (await DuckDBInstance.create()).connect();
  const local = join(test.dir, 'part.parquet');
  const values = COLUMNS.map((column, i) => `hash(n * 16 + ${i + 1}) as ${column}`);
  let bytes = 0;
  for (let file = 0; file < files; file++) {
    const numbers = `select ${number} as n from range(${file * FILE_ROWS}, ${(file + 1) * FILE_ROWS})`;
    await connection.run(`copy (select hash(n * 16) as id, ${values} from (${numbers})) to '${local}' (compression uncompressed)`);
    const path = `/${name}/${file}.parquet`;
    await pipeline(createReadStream(local), test.pangu.createWriteStream(path, { parents: true, replicas: 1 }));
    bytes += (await test.pangu.stat(path)).size;
  }
  connection.closeSync();
  return bytes;
}

/** The most memory that each running container of the cluster has had. */
async function peaksOfContainers(): Promise<number[]> {
  const read = (pid: string, file: string): Promise<string> => readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '');
  const peaks: number[] = [];
  for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name)))
    if ((await read(pid, 'cmdline')).includes('runner.js') && (await read(pid, 'environ')).includes(test.dir))
      peaks.push(1024 * Number(/VmHWM:\s*(\d+)/.exec(await read(pid, 'status'))?.[1] ?? 0));
  return peaks;
}
