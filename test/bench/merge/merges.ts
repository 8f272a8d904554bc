/** A job merges 1,000 scattered changes again and again. `deltalake` merges the same ones in the runs 8 to 12. */
import { deepStrictEqual } from 'node:assert';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import type { TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { untilQuiet } from '../host-load.ts';
import type { Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';
import { runPython } from './run-python.ts';

const CHANGES = 1_000;
const SAMPLES = 5;

export async function compareMerges(
  test: TestCluster,
  python: string,
  { key, rows, runs }: { key: string; rows: number; runs: number },
): Promise<Row> {
  const [{ run, sql }, table] = [shortJobs(() => test), `orders_${key}`];
  const [duckDb, local, delta] = [await (await DuckDBInstance.create()).connect(), join(test.dir, 'rows.parquet'), join(test.dir, table)];
  const numbersOf = (round: number): string => `select distinct (hash(range || ' ${round}') % ${rows})::bigint as i from range(${CHANGES})`;
  const storedBytes = async (): Promise<number> => (await test.pangu.usage('/')).storedBytes - (await test.pangu.usage('/in')).storedBytes;

  async function write(numbers: string, round: number): Promise<void> {
    // Delta has no type for UUIDs, so both get them as text.
    await duckDb.run(`copy (select ${key === 'uuid' ? 'md5(i::text)::uuid::text' : 'i'} as id, nullif('city ' || hash(i) % 5000, 'city 0') as city,
        (hash(i, ${round}) % 100000 / 100)::decimal(9, 2) as amount, left(md5((-i)::text), (hash(i) % 24)::int) as note, ${round} as round,
        timestamptz '2026-01-01' + to_seconds(i + ${round * 1e7}) as updated_at from (${numbers})) to '${local}'`);
    await test.pangu.writeFile('/in/rows.parquet', await readFile(local), { parents: true });
  }
  async function merge(): Promise<number> {
    const startedMs = performance.now();
    await run(
      { orders: query("from '/in/rows.parquet'", { checks: { notNull: ['amount'] }, output: { table, key: ['id'] } }) },
      { name: table },
    );
    return (performance.now() - startedMs) / 1_000;
  }

  await write(`select range as i from range(${rows})`, 0);
  await runPython(python, 'on-delta.py', delta, local);
  const tablesBytes = async () => (await test.pangu.usage('/.odps/tables').catch(() => undefined))?.storedBytes ?? 0;
  const [emptyBytes, otherTablesBytes] = [await storedBytes(), await tablesBytes()];
  await merge();
  const [tableBytes, loadedBytes] = [(await tablesBytes()) - otherTablesBytes, await storedBytes()];
  const [early, late, peer]: [number[], number[], number[]] = [[], [], []];
  for (let round = 1; round <= runs; round++) {
    await write(numbersOf(round), round);
    const [isEarly, isLate] = [Math.abs(round - 10) < SAMPLES / 2, round > runs - SAMPLES];
    if (isEarly || isLate) await untilQuiet();
    const seconds = await merge();
    if (isLate) late.push(seconds);
    if (!isEarly) continue;
    early.push(seconds);
    await untilQuiet();
    peer.push((await runPython<{ seconds: number }>(python, 'on-delta.py', delta, local)).seconds);
  }

  const changes = Array.from({ length: runs }, (_, i) => `select i, ${i + 1} as round from (${numbersOf(i + 1)})`).join(' union all ');
  const expected = await duckDb.runAndReadAll(
    `select ${rows}, sum(last)::int from (select max(round) as last from (${changes}) group by i)`,
  );
  deepStrictEqual(await sql(`select count(*)::int, sum(round)::int from ${table}`), expected.getRows());
  const endBytes = await storedBytes();
  return {
    what: `${key} keys`,
    figures: {
      'the table with its replicas, MiB': tableBytes / 2 ** 20,
      'the table / what one run adds': tableBytes / ((endBytes - loadedBytes) / runs),
      'space after the first load / the table': (loadedBytes - emptyBytes) / tableBytes,
      [`space after ${runs} runs / the table`]: (endBytes - emptyBytes) / tableBytes,
      'seconds of the 10th run': median(early),
      "deltalake's seconds": median(peer),
      'Feitian / deltalake': median(early) / median(peer),
      'the last run / the 10th': median(late) / median(early),
    },
  };
}
