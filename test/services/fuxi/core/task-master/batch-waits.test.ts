import { expect, test } from 'vitest';
import { TaskMaster } from '../../../../../services/fuxi/core/task-master/task-master.ts';
import type { AttemptWait } from '../../../../../services/fuxi/wait-contract.ts';
import { seededRandom } from '../../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../../helpers/seeds.ts';

const USUAL_MS = 5_000;
const SLOW_MS = 500_000;

/** An instance waits for its image, then for its libraries, and then runs. */
interface Life {
  imageMs: number;
  librariesMs: number;
  runMs: number;
}

/** Runs each instance on a node of its own. Backups never end. @returns by instance, when the TaskMaster started one */
function backupTimes(lives: readonly Life[]): Map<number, number> {
  const master = new TaskMaster(
    {
      task: 't',
      instances: lives.map((_, index) => ({ index, bytes: 0, preferred: [] })),
      maxAttempts: 3,
      backup: { enabled: true, slowdown: 2, afterFraction: 0 },
    },
    0,
  );
  let nodes = 0;
  const grant = (count: number): void => master.grant(Array.from({ length: count }, () => ({ id: `c${++nodes}`, node: `n${nodes}` })));
  const agenda: { atMs: number; run(): void }[] = [];
  const backups = new Map<number, number>();
  grant(lives.length);
  for (let nowMs = 0; ; ) {
    const { start, exchange, wakeAtMs = Number.POSITIVE_INFINITY, outcome } = master.decide(nowMs);
    if (outcome) return backups;
    for (const { id, attempts } of start) {
      const { instance, attempt, backup } = attempts[0]!;
      if (backup) {
        backups.set(instance, nowMs);
        continue;
      }
      const { imageMs, librariesMs, runMs } = lives[instance]!;
      const wait = (kind: AttemptWait['kind'], fromMs: number, tookMs: number): void => {
        const signals = Object.entries({ begun: 500, long: 10_000, over: tookMs }) as [AttemptWait['state'], number][];
        for (const [state, ms] of signals.filter(([, ms]) => ms > 0 && ms <= tookMs))
          agenda.push({ atMs: fromMs + ms, run: () => master.recordWait(id, { kind, instance, state, ms }, fromMs + ms) });
      };
      wait('image', 0, imageMs);
      wait('libraries', imageMs, librariesMs);
      const atMs = imageMs + librariesMs + runMs;
      const result = { instance, attempt, ok: true as const, ms: runMs, bytesIn: 0, bytesOut: 0, recordsIn: 0, recordsOut: 0 };
      agenda.push({ atMs, run: () => master.finish(id, [result], atMs) });
    }
    if (exchange && exchange.want > exchange.holding.length) {
      grant(exchange.want - exchange.holding.length);
      continue;
    }
    agenda.sort((a, b) => a.atMs - b.atMs);
    const next = agenda[0]!.atMs <= wakeAtMs ? agenda.shift() : undefined;
    nowMs = next?.atMs ?? wakeAtMs;
    next?.run();
  }
}

const QUICK: Life = { imageMs: 0, librariesMs: 0, runMs: USUAL_MS };

test.each(Array.from({ length: seeds(200) }, (_, i) => RUN_SEED + i))(
  'only a slow program gets a backup, after twice the usual time of its own (seed %i)',
  (seed) => {
    const random = seededRandom(seed);
    const waitMs = (): number => (random.next() < 0.5 ? 0 : 1_000 + random.int(120_000));
    const others = Array.from({ length: 1 + random.int(12) }, () => ({
      imageMs: waitMs(),
      librariesMs: waitMs(),
      runMs: random.next() < 0.3 ? SLOW_MS : USUAL_MS,
    }));
    const lives = [QUICK, ...others];
    const expected = lives.flatMap(({ imageMs, librariesMs, runMs }, i) =>
      runMs === SLOW_MS ? [[i, imageMs + librariesMs + 2 * USUAL_MS] as const] : [],
    );
    expect(backupTimes(lives)).toEqual(new Map(expected));
  },
);

test('a long install is no slowness', () => {
  const lives = [QUICK, { ...QUICK, librariesMs: 75_000 }];
  expect(backupTimes(lives).size).toBe(0);
});
