import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { leftovers, openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { HISTORY_BYTES_MAX, HISTORY_EVENTS_MAX, largestHistory } from '../../helpers/history-sizes.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';

const VALUES = 10_000;

describe('forEach over many values', { timeout: 3_600_000 }, () => {
  let test: TestCluster;
  const { start, sql } = shortJobs(() => test);
  beforeAll(async () => {
    test = await openCluster({ nodes: 2, cpuPerNode: 2 });
  });
  afterAll(() => test?.stop());

  /** Each instance gives one row, unless its value is a multiple of `failsEvery`. @returns the job's duration in ms */
  async function runEach(
    table: string,
    count: number,
    { failsEvery = count + 1, ...fields }: Record<string, number> = {},
  ): Promise<number> {
    const startedAtMs = Date.now();
    const script = `[ $(({n} % ${failsEvery})) != 0 ] || { echo refused >&2; exit 1; }; echo '{"n": {n}}'`;
    const handle = await start({
      numbers: { run: { sql: `select range + 1 as n from range(${count}) order by n` } },
      each: { run: sh(script, { stdout: 'json' }), forEach: 'numbers', output: { table }, ...fields },
      total: { run: { sql: 'select count(*) as count, sum(n) as sum from each' }, result: true },
    });
    const { values, failed, tasks } = await resultOf(handle);
    const ms = Date.now() - startedAtMs;
    const history = await largestHistory(test.temporal, handle.workflowId);
    const eachMs = tasks.each!.finishedAtMs! - tasks.each!.startedAtMs!;
    console.log(`${table}: ${ms} ms, ${eachMs} of them in the instances; at most ${history.events} events and ${history.bytes} bytes`);

    const all = Array.from({ length: count }, (_, i) => i + 1);
    const kept = all.filter((n) => n % failsEvery !== 0);
    expect(values!.total).toEqual([{ count: kept.length, sum: kept.reduce((sum, n) => sum + n) }]);
    expect((await sql(`select n::int from ${table} order by n`)).flat()).toEqual(kept);
    expect((failed?.each ?? []).map(({ instance }) => instance + 1)).toEqual(all.filter((n) => n % failsEvery === 0));
    expect(history.events).toBeLessThan(HISTORY_EVENTS_MAX);
    expect(history.bytes).toBeLessThan(HISTORY_BYTES_MAX);
    expect(await leftovers(test.pangu)).toEqual([]);
    return ms;
  }

  it('takes about ten times as long for ten times as many', async () => {
    const fewMs = await runEach('few', VALUES / 10);
    expect(await runEach('many', VALUES)).toBeLessThan(15 * fewMs);
  });

  // Both limits span two TaskMasters here. test/workflows/fuxi/for-each.test.ts has `atOnce` over ten.
  it('works with failing instances, two at a time', async () => {
    await runEach('limited', 2_000, { failsEvery: 100, mayFail: 20, atOnce: 2 });
  });
});
