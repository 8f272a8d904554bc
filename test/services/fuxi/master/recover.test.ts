import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import type { WorkflowPort } from '../../../../services/fuxi/contract.ts';
import { applyPoolEvent } from '../../../../services/fuxi/core/pool/events.ts';
import { createPool } from '../../../../services/fuxi/core/pool/state.ts';
import { RECOVERY_MS_MAX, recover } from '../../../../services/fuxi/master/background/recover.ts';
import type { FuxiMaster } from '../../../../services/fuxi/master/master.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { exchangeOf } from './pool-builders.ts';

/** A FuxiMaster that has just started while these jobs run. `pass` lets time go on by one wait. */
function restarted(...jobs: string[]) {
  const pool = createPool(2);
  const clock = new ManualClock();
  const master = { pool, handle: (event) => void applyPoolEvent(pool, event), resync: async () => {} } as Partial<FuxiMaster> as FuxiMaster;
  const listRunning = async (type: string) => (type === 'fuxiJob' ? jobs.map((name) => ({ workflowId: name, runId: `${name}-run` })) : []);
  const workflows = { listRunning } as Partial<WorkflowPort> as WorkflowPort;
  const ended = recover({ master, workflows, clock, random: seededRandom(1), log: silentLogger, signal: new AbortController().signal });
  let isOver = false;
  void ended.then(() => {
    isOver = true;
  });
  /** Lets time go on, at most so often. @returns how often, until the recovery was over */
  const pass = async (most: number): Promise<number> => {
    let times = 0;
    for (; times < most && !isOver; times++) {
      await nextTurn();
      clock.advance(RECOVERY_MS_MAX);
      await nextTurn();
    }
    return times;
  };
  const answer = (name: string): void => void applyPoolEvent(pool, { kind: 'exchange', exchange: exchangeOf(name, { epoch: '2' }) });
  return { pool, pass, answer };
}

test('while the worker starts too, nothing is given out until the jobs have said what they hold', async () => {
  const { pool, pass, answer } = restarted('a', 'b');
  expect(await pass(4)).toBe(4);
  expect(pool.recovering).toBeDefined();
  for (const name of ['a', 'b']) answer(name);
  expect(pool.recovering).toBeUndefined();
});

test('a job that stays silent does not delay the others for long', async () => {
  const { pool, pass, answer } = restarted('a', 'silent');
  await pass(1);
  answer('a');
  expect(await pass(10)).toBeLessThan(4);
  expect(pool.recovering).toBeUndefined();
});
