/** How the times of a promotion and of an undo grow with the rows of a table and a directory. */

import { strictEqual } from 'node:assert';
import type { WorkflowHandle } from '@temporalio/client';
import { promotionOf, startUndo } from '../../infra/operations/trials.ts';
import { openCluster } from '../helpers/cluster.ts';
import { query, shortJobs } from '../helpers/short-jobs.ts';
import { untilQuiet } from './host-load.ts';
import type { BenchOptions, Row } from './main.ts';
import { median } from './nuwa/rounds.ts';

export async function run({ quick, rounds = quick ? 1 : 3, scale = quick ? 0.1 : 1 }: BenchOptions): Promise<Row[]> {
  const test = await openCluster({ nodes: 1 });
  const jobs = shortJobs(() => test);

  async function secondsOf(start: () => Promise<WorkflowHandle>): Promise<number> {
    await untilQuiet();
    const startMs = performance.now();
    await (await start()).result();
    return (performance.now() - startMs) / 1_000;
  }

  async function measure(rows: number, round: number) {
    const tasks = (v: number) => {
      const sql = `select range as id, hash(range) as h, ${v} as v from range(${rows})`;
      return {
        table: query(sql, { output: { table: `t${rows}` } }),
        files: query(sql, { output: { path: `/t${rows}`, format: 'parquet' } }),
      };
    };
    const stored = async () => (await jobs.sql(`select max(v) from t${rows}`))[0]![0];
    if (round === 1) await jobs.run(tasks(0));
    const trial = await jobs.start(tasks(round), { trial: true });
    await trial.result();
    const promotion = await secondsOf(async () => test.submit(await promotionOf(test.temporal, await trial.describe()), trial.workflowId));
    strictEqual(await stored(), round);
    const undo = await secondsOf(async () => startUndo(test.temporal, await trial.describe()));
    strictEqual(await stored(), 0);
    return { promotion, undo };
  }

  try {
    const [few, many] = [1e6 * scale, 1e7 * scale];
    const pairs: Awaited<ReturnType<typeof measure>>[][] = [];
    for (let round = 1; round <= rounds; round++) pairs.push([await measure(few, round), await measure(many, round)]);
    return (['promotion', 'undo'] as const).map((step) => {
      const [small, large] = [0, 1].map((i) => median(pairs.map((pair) => pair[i]![step])));
      return { what: `${step}, in seconds`, figures: { [`${few} rows`]: small!, [`${many} rows`]: large!, ratio: large! / small! } };
    });
  } finally {
    await test.stop();
  }
}
