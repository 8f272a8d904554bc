import { expect, it } from 'vitest';
import type { AttemptResult } from '../../../../../services/fuxi/batch-contract.ts';
import { SLICES_MAX } from '../../../../../services/fuxi/core/task-master/slices.ts';
import { type Batch, TaskMaster } from '../../../../../services/fuxi/core/task-master/task-master.ts';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../../helpers/seeds.ts';

const UNITS = 2_000;

/** Attempts do one unit in each tick, crash at random, and lose some of their signals. */
function simulate(seed: number, instances: number, slots: number, unitMs: number) {
  const random = seededRandom(seed);
  const backup = { enabled: true, slowdown: 2, afterFraction: 0.5 };
  const master = new TaskMaster(
    {
      task: 't',
      instances: Array.from({ length: instances }, (_, index) => ({ index, bytes: 1, preferred: [] })),
      maxAttempts: 4,
      backup,
      slicesMax: SLICES_MAX,
    },
    0,
  );
  const [journal, numbers, running] = [new Set<number>(), new Set<string>(), new Map<number, { batch: Batch; ticks: number }>()];
  let [ticks, containers] = [0, 0];
  for (; ticks < UNITS * instances; ticks++) {
    const nowMs = ticks * unitMs;
    master.grant(Array.from({ length: slots - master.holding.length }, () => ({ id: `${containers++}`, node: `n${containers % 5}` })));
    const { start, cancel, outcome } = master.decide(nowMs);
    if (outcome) break;
    for (const id of cancel) if (running.delete(id)) master.finish(id, [], nowMs);
    for (const batch of start) {
      for (const { instance, attempt } of batch.attempts) expect(numbers.size).toBeLessThan(numbers.add(`${instance} ${attempt}`).size);
      running.set(batch.id, { batch, ticks: 0 });
    }
    for (const [id, each] of running) {
      const { instance, attempt, slice, sliceMs = Number.POSITIVE_INFINITY } = each.batch.attempts[0]!;
      const { from, to } = slice ?? { from: 0, to: UNITS };
      const [unit, ...open] = Array.from({ length: to - from }, (_, i) => from + i).filter((unit) => !journal.has(instance * UNITS + unit));
      const [ms, restMs] = [++each.ticks * unitMs, open.length * unitMs];
      const rest =
        open.length > 0 && ms + restMs >= sliceMs ? { from: open[0]!, to, open: open.length, ms: restMs, setupMs: 0 } : undefined;
      const end = (result: object) =>
        running.delete(id) && master.finish(id, [{ instance, attempt, ms, ...result } as AttemptResult], nowMs);
      if (rest && random.int(4) > 0) master.divide(id, { instance, attempt, rest }, nowMs);
      if (random.int(100) === 0) {
        end({ ok: false, code: 'NodeLost', message: 'lost' });
        continue;
      }
      if (unit !== undefined) journal.add(instance * UNITS + unit);
      const isSlice = slice || rest ? true : undefined;
      if (rest || open.length === 0)
        end({ ok: true, rest, isSlice, recordsIn: isSlice ? each.ticks : UNITS, recordsOut: 0, bytesIn: 0, bytesOut: 0 });
    }
  }
  return { ticks, attempts: numbers.size, units: journal.size, progress: master.progress };
}

it.each([
  [1, 12, 5_000],
  [1, 100, 60_000],
  [5, 40, 3_600_000],
])('%i instances keep %i slots busy with units of %i ms, within the budget', (instances, slots, unitMs) => {
  const { ticks, attempts, units, progress } = simulate(RUN_SEED, instances, slots, unitMs);
  expect({ units, ...progress }).toMatchObject({ units: instances * UNITS, done: instances, recordsIn: instances * UNITS });
  expect(ticks).toBeLessThan((1.4 * units) / slots + 15);
  expect(attempts - progress.failedAttempts - progress.backups).toBeLessThan(SLICES_MAX + slots + 4 * instances);
});
