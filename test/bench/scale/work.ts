/** The tables and queries of the benchmark. The groupings and joins follow the questions of duckdblabs/db-benchmark. */
import { createReadStream, existsSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { DuckDBInstance } from '@duckdb/node-api';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { untilQuiet } from '../host-load.ts';
import { figuresOf, msByPart } from '../parts-of-cluster.ts';
import { PEERS_HOME } from '../peers/paths.ts';

const pick = (salt: number, count: number): string => `(hash(range * 16 + ${salt}) % ${Math.ceil(count)})::int`;
const facts = (rows: number): string =>
  `select range as id, 'id' || ${pick(1, 100)} as id1, 'id' || ${pick(2, 100)} as id2, 'id' || ${pick(3, rows / 100)} as id3, ${pick(4, 100)} as id4,
   ${pick(5, 100)} as id5, ${pick(6, rows / 100)} as id6, ${pick(7, 5)} as v1, ${pick(8, 15)} as v2, ${pick(9, 1e8)} / 1e6 as v3 from range(${rows})`;

const TABLES: Record<string, (scale: number) => string> = {
  events: (scale) => facts(30e6 * scale),
  x: (scale) => facts(20e6 * scale),
  medium: (scale) => `select range::int as id6, ${pick(10, 1e8)} / 1e6 as w from range(${2e5 * scale})`,
  big: (scale) => `select range * 7919 % ${20e6 * scale} as id, ${pick(11, 1e8)} / 1e6 as w from range(${20e6 * scale})`,
};

export const QUERIES: Record<string, string> = {
  filter: 'select * from {events} where v2 > 2',
  'few groups': 'select id1, id2, sum(v1) as v1 from {x} group by id1, id2',
  'many groups': 'select id3, sum(v1) as v1, avg(v3) as v3 from {x} group by id3',
  'top two of each group':
    'select id6, v3 from (select id6, v3, row_number() over (partition by id6 order by v3 desc) as n from {x}) where n <= 2',
  'a group for each row':
    'select id1, id2, id3, id4, id5, id6, sum(v3) as v3, count(*) as n from {x} group by id1, id2, id3, id4, id5, id6',
  'medium join': 'select x.*, w from {x} x join {medium} m using (id6)',
  'large join': 'select x.*, w from {x} x join {big} b using (id)',
};

export const withTables = (sql: string, nameOf: (table: string) => string): string =>
  sql.replace(/\{(\w+)\}/g, (_, table) => nameOf(table));
export const localFile = (table: string, scale: number): string => join(PEERS_HOME, 'scale', `${table}-${scale}.parquet`);

/** Generates each table once, as a single file, and copies it to Pangu. */
export async function storeTables({ pangu }: TestCluster, scale: number, tables = Object.keys(TABLES)): Promise<void> {
  await mkdir(join(PEERS_HOME, 'scale'), { recursive: true });
  const connection = await (await DuckDBInstance.create()).connect();
  for (const table of tables) {
    const path = localFile(table, scale);
    if (!existsSync(path))
      await connection.run(`copy (${TABLES[table]!(scale)}) to '${path}.new' (format parquet)`).then(() => rename(`${path}.new`, path));
    await pipeline(createReadStream(path), pangu.createWriteStream(`/data/${table}-${scale}.parquet`, { parents: true }));
  }
  connection.closeSync();
}

export const describeTasks = (tasks: JobProgress['tasks']): string =>
  Object.entries(tasks)
    .map(
      ([task, each]) =>
        `${task} ${each.instances}× ${each.finishedAtMs! - each.startedAtMs!} ms${each.failedAttempts ? `, ${each.failedAttempts} failed` : ''}`,
    )
    .join('; ');

let jobs = 0;

/** Stores the result in a new SQL table. The job has a new name, so nothing is skipped. */
export async function runJob(
  test: TestCluster,
  query: string,
  scale: number,
  say: (line: string) => void,
): Promise<{ seconds: number; rows: number }> {
  const name = `result${++jobs}`;
  const sql = withTables(QUERIES[query]!, (table) => `'/data/${table}-${scale}.parquet'`);
  await untilQuiet();
  const measured = { seconds: 0, rows: 0 };
  const parts = await msByPart(test, 1_000, async () => {
    const startedMs = performance.now();
    const { tables, tasks } = await resultOf(await test.submit({ name, tasks: { q: { run: { sql }, output: { table: name } } } }));
    Object.assign(measured, { seconds: (performance.now() - startedMs) / 1_000, rows: tables![0]!.rows });
    say(`${query}: ${measured.seconds.toFixed(1)} s (${describeTasks(tasks)})`);
  });
  say(
    `  ${Object.entries(figuresOf('CPU', parts))
      .slice(0, 5)
      .map(([part, seconds]) => `${part} ${seconds.toFixed(1)} s`)
      .join(', ')}`,
  );
  return measured;
}
