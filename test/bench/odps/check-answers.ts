/**
 * Runs all queries of TPC-H or TPC-DS in stages, and compares the answers with DuckDB's own.
 *
 *     npx tsx test/bench/odps/check-answers.ts DIRECTORY [--times N] [QUERY …]
 *
 * `make-data.py` writes the directory. With `--times`, queries are planned as if the tables had so many times their rows.
 */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { DuckDBInstance } from '@duckdb/node-api';
import { messageOf } from '../../../services/base/errors.ts';
import { openPlanner } from '../../../services/datasets/client.ts';
import { planStages, type TableToPlan } from '../../../services/odps/plan/plan-stages.ts';
import { comparable } from '../../services/odps/plan/compare-rows.ts';
import { read, runStages, type TestTable } from '../../services/odps/plan/run-stages.ts';

const PARTITIONS = 4;

const { positionals, values: options } = parseArgs({ allowPositionals: true, options: { times: { type: 'string', default: '1' } } });
const [directory, ...asked] = positionals;
if (directory === undefined) throw new Error('name the directory with the tables');
const instance = await DuckDBInstance.create(':memory:', {
  threads: '2',
  autoinstall_known_extensions: 'false',
  autoload_known_extensions: 'false',
});
const connection = await instance.connect();
const tables: Record<string, TestTable> = {};
const toPlan: TableToPlan[] = [];
for (const entry of await readdir(directory, { withFileTypes: true })) {
  if (!entry.isDirectory()) continue;
  const { name } = entry;
  const files = (await readdir(join(directory, name))).map((file) => join(directory, name, file));
  await connection.run(`create view ${name} as from read_parquet('${join(directory, name)}/*.parquet')`);
  const described = await connection.runAndReadAll(`select column_name, column_type from (describe ${name})`);
  const columns = described.getRows().map(([column, type]) => ({ name: String(column), type: String(type) }));
  const [[rows]] = (await connection.runAndReadAll(`select count(*)::double from ${name}`)).getRows() as [[number]];
  tables[name] = { files, columns, isSmall: files.length === 1 };
  toPlan.push({ name, columns, rows: rows * Number(options.times), isSmall: files.length === 1 });
}

const scratch = await mkdtemp(join(tmpdir(), 'feitian-answers-'));
const planner = await openPlanner(scratch);
const queries = Object.entries(JSON.parse(await readFile(join(directory, 'queries.json'), 'utf8')) as Record<string, string>);
let right = 0;
let stagesOfAll = 0;
for (const [number, text] of queries) {
  if (asked.length > 0 && !asked.includes(number)) continue;
  const sql = text.trim().replace(/;$/, '');
  const exchanged = join(scratch, number);
  try {
    const started = performance.now();
    const expected = await read(connection, sql);
    const answered = performance.now();
    const { stages, notes } = await planStages(planner, { sql, tables: toPlan, partitions: PARTITIONS });
    const planned = performance.now();
    const found = await runStages(connection, stages, { tables, partitions: PARTITIONS, directory: exchanged });
    const times = [answered - started, planned - answered, performance.now() - planned].map((ms) => `${(ms / 1000).toFixed(2)} s`);
    const same =
      found.names.join() === expected.names.join() &&
      found.types.join() === expected.types.join() &&
      comparable(found).join('\n') === comparable(expected).join('\n');
    if (same) right++;
    stagesOfAll += stages.length;
    const counted = `${stages.length} stages (${stages.map(({ instances }) => (instances === 'all' ? PARTITIONS : 1)).join(' ')})`;
    console.log(`${number.padStart(3)} ${same ? 'right' : 'WRONG'}  ${counted}  DuckDB ${times[0]}, plan ${times[1]}, stages ${times[2]}`);
    for (const note of notes) console.log(`      ${note}`);
  } catch (error) {
    console.log(`${number.padStart(3)} FAILED ${messageOf(error)}`);
  }
  await rm(exchanged, { recursive: true, force: true });
}
console.log(`${right} right, ${stagesOfAll} stages`);
planner.close();
await rm(scratch, { recursive: true, force: true });
process.exitCode = right === (asked.length || queries.length) ? 0 : 1;
