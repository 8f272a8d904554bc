/** Runs the shards of a large task that follow each other, with real TaskMasters, on nodes of which half may be lost. */
import { expect, test } from 'vitest';
import type { Container } from '../../services/fuxi/contract.ts';
import { SHARDS_AT_ONCE } from '../../services/fuxi/core/plan/shards.ts';
import { BATCH_BUDGET_MS } from '../../services/fuxi/core/task-master/batching.ts';
import { batchGrowthOf } from '../../services/fuxi/core/task-master/long-batches.ts';
import { type Batch, TaskMaster } from '../../services/fuxi/core/task-master/task-master.ts';
import { seededRandom } from '../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../helpers/seeds.ts';

interface Scenario {
  /** The size of the cluster. */
  slots: number;
  /** The number of shards that follow each other. */
  waves: number;
  /** For each shard. */
  containers: number;
  instances: number;
  instanceMs: number;
  lossAtMs?: number | undefined;
}

interface Outcome {
  ms: number;
  batches: { instances: number; budgetMs: number }[];
}

function run(scenario: Scenario): Outcome {
  const outcome: Outcome = { ms: 0, batches: [] };
  for (let wave = 0; wave < scenario.waves; wave++) runShard(scenario, wave, outcome);
  return outcome;
}

function runShard(scenario: Scenario, wave: number, outcome: Outcome): void {
  const { slots, waves, instances, instanceMs, lossAtMs = Number.POSITIVE_INFINITY } = scenario;
  const master = new TaskMaster(
    {
      task: 'work',
      instances: Array.from({ length: instances }, (_, index) => ({ index, bytes: 0, preferred: [] })),
      maxAttempts: 4,
      backup: { enabled: false, slowdown: 2, afterFraction: 0.5 },
      batchGrowth: batchGrowthOf({ slots, shard: wave * SHARDS_AT_ONCE, shards: waves * SHARDS_AT_ONCE, instances }),
    },
    outcome.ms,
  );
  const all: Container[] = Array.from({ length: scenario.containers }, (_, i) => ({ id: `c${i}`, node: `node-${i}` }));
  const survivors = all.filter((_, i) => i % 2 === 0);
  const present = (): Container[] => (outcome.ms < lossAtMs ? all : survivors);
  let running: { batch: Batch; endMs: number }[] = [];
  for (;;) {
    const { start, exchange, wakeAtMs = Number.POSITIVE_INFINITY, outcome: ended } = master.decide(outcome.ms);
    if (ended) return expect(ended.kind).toBe('done');
    for (const batch of start) {
      running.push({ batch, endMs: outcome.ms + batch.attempts.length * instanceMs });
      outcome.batches.push({ instances: batch.attempts.length, budgetMs: master.budgetMsOf(batch) });
    }
    if (exchange) {
      const free = present().filter((container) => !exchange.holding.includes(container));
      master.acknowledge();
      master.grant(free.slice(0, Math.max(0, exchange.want - exchange.holding.length)));
      continue;
    }
    const lossMs = outcome.ms < lossAtMs ? lossAtMs : Number.POSITIVE_INFINITY;
    outcome.ms = Math.min(wakeAtMs, lossMs, ...running.map(({ endMs }) => endMs));
    expect(outcome.ms).toBeLessThan(Number.POSITIVE_INFINITY);
    if (outcome.ms === lossMs) {
      const lost = all.filter((container) => !survivors.includes(container)).map(({ id }) => id);
      master.lose(lost, 'its host is gone', outcome.ms);
      running = running.filter(({ batch }) => !lost.includes(batch.container.id));
    }
    const counts = { ms: instanceMs, bytesIn: 0, bytesOut: 0, recordsIn: 0, recordsOut: 0 };
    for (const { batch } of running.filter(({ endMs }) => endMs === outcome.ms))
      master.finish(
        batch.id,
        batch.attempts.map(({ instance, attempt }) => ({ instance, attempt, ok: true, ...counts })),
        outcome.ms,
      );
    running = running.filter(({ endMs }) => endMs > outcome.ms);
  }
}

/** A twentieth of a task of 100,000 instances. */
const LARGEST = { slots: 4_000, waves: 5, containers: 200, instances: 1_000, instanceMs: 2_050 };

test('the largest task needs 45 % fewer batches on a large cluster, and no more time', () => {
  const short = run({ ...LARGEST, slots: 500 });
  const long = run(LARGEST);
  expect(short.batches).toHaveLength(5_000);
  expect(long.batches.length).toBeLessThanOrEqual(2_750);
  expect(long.ms).toBe(short.ms);
});

test('a batch has the budget for its instances, and at most 15 s', () => {
  for (const { instances, budgetMs } of run({ ...LARGEST, waves: 1, containers: 10 }).batches) {
    if (instances === 1) expect(budgetMs).toBe(BATCH_BUDGET_MS);
    else expect(budgetMs).toBeGreaterThan(instances * LARGEST.instanceMs);
    expect(budgetMs).toBeLessThan(15_000);
  }
});

test('a task that loses half of its nodes takes at most 1.3 times what the remaining capacity implies', () => {
  for (let seed = RUN_SEED; seed < RUN_SEED + seeds(160); seed++) {
    const { int } = seededRandom(seed);
    const containers = 2 * (5 + int(16));
    const waves = 1 + int(3);
    // With fewer instances for each container, one repeated instance and the delay of its retry are already more than that.
    const rounds = Math.ceil(10 / waves) + 2 + int(15);
    const instanceMs = 1_000 + int(5_000);
    const wholeMs = waves * rounds * instanceMs;
    const lossAtMs = 1 + int(wholeMs);
    const scenario = { slots: 500 + int(4_000), waves, containers, instances: containers * rounds, instanceMs, lossAtMs };
    expect(run({ ...scenario, lossAtMs: undefined }).ms, `seed ${seed}, without the loss`).toBeLessThanOrEqual(
      wholeMs + waves * instanceMs,
    );
    const impliedMs = lossAtMs + 2 * (wholeMs - lossAtMs);
    expect(run(scenario).ms / impliedMs, `seed ${seed}: ${JSON.stringify(scenario)}`).toBeLessThanOrEqual(1.3);
  }
});
