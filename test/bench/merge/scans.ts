/** TPC-H's queries 1, 3 and 6 on tables with 1 % of their rows marked as deleted, beside the same tables without marks. */
import { deepStrictEqual } from 'node:assert';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { untilQuiet } from '../host-load.ts';
import type { Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';
import { runPython } from './run-python.ts';

const KEYS = { lineitem: 'l_orderkey, l_linenumber', orders: 'o_orderkey', customer: 'c_custkey' };
const ROUNDS = 7;

export async function compareScans(test: TestCluster, python: string, scale: number): Promise<Row> {
  const [{ run, sql }, data] = [shortJobs(() => test), join(test.dir, 'tpch')];
  await runPython(python, '../odps/make-data.py', 'tpch', String(scale), data);
  for (const [table, key] of Object.entries(KEYS)) {
    for (const name of await readdir(join(data, table)))
      await test.pangu.writeFile(`/tpch/${table}/${name}`, await readFile(join(data, table, name)), { parents: true });
    await run({
      marked: query(`from '/tpch/${table}'`, { output: { table: `marked_${table}` } }),
      plain: query(`from '/tpch/${table}' where hash(${key}) % 100 <> 0`, { output: { table: `plain_${table}` } }),
    });
    await sql(`delete from marked_${table} where hash(${key}) % 100 = 0`);
  }
  const [queries, figures] = [JSON.parse(await readFile(join(data, 'queries.json'), 'utf8')), {} as Row['figures']];
  await untilQuiet();
  for (const number of [1, 3, 6]) {
    const ms = { plain: [] as number[], marked: [] as number[] };
    for (let round = 0; round < ROUNDS; round++) {
      const answers = [];
      for (const [kind, times] of Object.entries(ms)) {
        const text = queries[number].replace(/\b(lineitem|orders|customer)\b/g, `${kind}_$1`).replace(/;\s*$/, '');
        const startedMs = performance.now();
        // The round makes the text new, since results are cached.
        answers.push(await sql(`select *, ${round} from (${text})`));
        times.push(performance.now() - startedMs);
      }
      deepStrictEqual(answers[0], answers[1]);
    }
    figures[`query ${number}, ms without marks`] = median(ms.plain);
    figures[`query ${number}, with / without`] = median(ms.marked) / median(ms.plain);
  }
  return { what: 'scans', figures };
}
