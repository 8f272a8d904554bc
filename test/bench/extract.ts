/**
 * Ten million rows from Postgres, beside dlt: `npm run bench -- extract --peers DIR`, where DIR has `dlt[sql-database,filesystem,parquet]`,
 * `connectorx` and `psycopg2-binary`. Feitian loads a SQL table, and dlt writes local Parquet files without syncing. A tenth of the rows chooses
 * dlt's fastest backend. Then 1,000 recent rows are merged into both tables. It needs Linux.
 */

import { deepStrictEqual } from 'node:assert';
import { availableParallelism } from 'node:os';
import { secretsClient } from '../../services/secrets/client.ts';
import { openCluster } from '../helpers/cluster.ts';
import { startOutsideDatabase } from '../helpers/outside-databases.ts';
import { shortJobs } from '../helpers/short-jobs.ts';
import { ordersSql, secondsOf, startDlt } from './extract/source.ts';
import { containerPeaksMiB } from './functions/feitian.ts';
import type { BenchOptions, Row } from './main.ts';
import { median } from './nuwa/rounds.ts';

const BACKENDS = [
  { backend: 'pyarrow', isParallel: false },
  { backend: 'connectorx', isParallel: false },
  { backend: 'connectorx', isParallel: true },
];

export async function run(options: BenchOptions): Promise<Row[]> {
  const { quick, say, rounds = quick ? 1 : 3, scale = quick ? 0.1 : 1 } = options;
  const dlt = await startDlt(options);
  const counts = { small: 1e6 * scale, large: 1e7 * scale };
  type Table = keyof typeof counts;
  const [source, test] = await Promise.all([
    startOutsideDatabase('postgres'),
    openCluster({ nodes: 1, cpuPerNode: availableParallelism() }),
  ]);
  const jobs = shortJobs(() => test);
  const onDlt = (table: Table, backend: object) =>
    secondsOf(options, () => dlt.run({ ...backend, url: source.url.replace(':', '+psycopg2:'), rows: { [table]: counts[table] } }));

  async function onFeitian(table: Table, { merges = false } = {}) {
    const task = {
      input: { connection: 'shop', table, ...(merges && { since: 'updated_at' }) },
      run: { sql: 'from input' },
      resources: { memoryMiB: 512 },
      retry: { maxAttempts: 1, memoryMiBMax: 512 },
      output: { table, ...(merges && { key: ['id'] }) },
    };
    let peakMiB = 0;
    const polling = setInterval(() => (peakMiB = Math.max(peakMiB, ...containerPeaksMiB(test))), 500);
    const seconds = await secondsOf(options, () => jobs.run({ task })).finally(() => clearInterval(polling));
    const totals = `select count(*)::text as rows, sum(amount)::text as amount from ${table}`;
    deepStrictEqual(await jobs.sql(totals), (await source.query(totals)).map(Object.values));
    if (!merges) await jobs.sql(`drop table ${table}`);
    say(`${table}${merges ? ', by key' : ''}: ${seconds.toFixed(1)} s, ${Math.round(peakMiB)} MiB`);
    return { seconds, peakMiB };
  }

  try {
    await secretsClient(test.kuafu, 'local').setConnection({ group: 'default', name: 'shop', url: source.url });
    for (const [table, rows] of Object.entries(counts)) await source.query(ordersSql(table, rows));
    await source.query('vacuum analyze');
    await onFeitian('small');
    const trials: number[] = [];
    for (const backend of BACKENDS) trials.push(Math.min(await onDlt('small', backend), await onDlt('small', backend)));
    const fastest = BACKENDS[trials.indexOf(Math.min(...trials))]!;
    const pairs = [];
    while (pairs.length < rounds) pairs.push({ ...(await onFeitian('large')), peer: await onDlt('large', fastest) });
    say(`${dlt.name}: ${pairs.map(({ peer }) => peer.toFixed(1)).join(', ')} s`);
    const [ours, theirs] = [median(pairs.map(({ seconds }) => seconds)), median(pairs.map(({ peer }) => peer))];

    await onFeitian('small', { merges: true });
    const first = await onFeitian('large', { merges: true });
    const merges: Record<Table, number[]> = { small: [], large: [] };
    for (let round = 0; round < rounds; round++)
      for (const table of ['small', 'large'] as const) {
        await source.query(
          `update ${table} set amount = amount + 1, updated_at = now() where id > ${counts[table] - 50_000} and id % 50 = ${round}`,
        );
        merges[table].push((await onFeitian(table, { merges: true })).seconds);
      }
    const [small, large] = [median(merges.small), median(merges.large)];
    const peer = `${dlt.name}, ${fastest.backend}${fastest.isParallel ? ' in parallel' : ''}`;
    return [
      {
        what: `${counts.large} rows, in seconds`,
        figures: { Feitian: ours, [peer]: theirs, 'Feitian / dlt': ours / theirs, 'Feitian with a key': first.seconds },
      },
      {
        what: 'peak memory of a container, MiB',
        figures: { reading: Math.max(...pairs.map(({ peakMiB }) => peakMiB)), 'with a key': first.peakMiB },
      },
      {
        what: 'merging 1,000 rows, in seconds',
        figures: { [`into ${counts.small}`]: small, [`into ${counts.large}`]: large, ratio: large / small },
      },
    ];
  } finally {
    await Promise.all([test.stop(), source.stop(), dlt.close()]);
  }
}
