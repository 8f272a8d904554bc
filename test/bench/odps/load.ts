/** `npm run bench -- odps --only load`: psql copies one CSV file into the SQL service and into a Postgres, in turns. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { runProgram } from '../../../services/base/run-program.ts';
import { openCluster } from '../../helpers/cluster.ts';
import { withPostgres } from '../../helpers/postgres.ts';
import type { Row } from '../main.ts';

const CREATE =
  'drop table if exists orders; create table orders (id bigint, customer text, amount numeric(12, 2), ordered timestamp, paid boolean)';
const VALUES =
  "i, 'customer ' || hash(i) % 100000, (hash(i) % 100000 / 100)::decimal(12, 2), timestamp '2026-01-01' + to_seconds(i), if(i % 3 = 0, 't', 'f')";
const SUMS = 'select count(*), sum(id), count(distinct customer), sum(amount), max(ordered), count(*) filter (where paid) from orders';

const psql = async (url: string, sql: string): Promise<string> =>
  (await runProgram('psql', [url, '-XAtc', sql], { timeoutMs: 600_000 })).stdout;

export async function measureLoad(rows: number, rounds: number): Promise<Row[]> {
  const [cluster, postgres] = await Promise.all([openCluster({ nodes: 1, together: false }), withPostgres({ durable: true })]);
  try {
    const file = join(cluster.dir, 'orders.csv');
    await (await (await DuckDBInstance.create()).connect()).run(`copy (select ${VALUES} from range(${rows}) r(i)) to '${file}'`);
    const { address, user, passwordFile } = cluster.cluster.info.sql!;
    const urls = {
      Feitian: `postgresql://${user}:${(await readFile(passwordFile!, 'utf8')).trim()}@${address}/feitian`,
      Postgres: postgres.url,
    };
    const measured: Row[] = [];
    for (let round = 1; round <= rounds; round++) {
      const figures: Row['figures'] = {};
      for (const [name, url] of Object.entries(urls)) {
        await psql(url, CREATE);
        const startedMs = performance.now();
        await psql(url, `\\copy orders from '${file}' csv header`);
        figures[name] = performance.now() - startedMs;
      }
      measured.push({ what: `load ${rows} rows, round ${round}`, figures });
    }
    assert.equal(await psql(urls.Feitian, SUMS), await psql(urls.Postgres, SUMS));
    return measured;
  } finally {
    await Promise.all([cluster.stop(), postgres.stop()]);
  }
}
