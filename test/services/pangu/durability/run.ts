import { messageOf } from '../../../../services/base/errors.ts';
import type { Random } from '../../../../services/base/random.ts';
import { connectMasters } from '../../../../services/pangu/client/masters.ts';
import { startPanguCluster } from '../../../helpers/pangu-cluster.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RandomModel } from './files.ts';
import { World } from './world.ts';

/**
 * A model test of durability, over the real master, chunk servers and client. Files of all kinds are written, cloned and moved, while nodes crash
 * and return in any order, with their own, older or empty disks. After every step:
 *
 *   1. a read returns what was last acknowledged, or an error
 *   2. acknowledged data can be read if a disk that must still hold it is up (holders.ts)
 *
 * The seed repeats the choice of steps, but not where masters place replicas or when they repair.
 */
export interface DurabilityOptions {
  seed: number;
  /** Each round is some steps, followed by a repair of everything. */
  rounds: number;
  say?: (line: string) => void;
}

const STEPS_PER_ROUND = 6;
const TRACE_LINES = 60;

interface Choices {
  world: World;
  random: Random;
  all: readonly string[];
  pick<T>(items: readonly T[]): T;
}

const writeAll = async ({ world }: Choices): Promise<void> => {
  for (const file of [...world.files]) await world.write(file);
};

/** All nodes fail together. One is back first, files are recovered with it alone, and then it fails again. */
async function outage(choices: Choices): Promise<void> {
  const { world, random, all, pick } = choices;
  await writeAll(choices);
  await world.crash(...all);
  const [first, isWriterDead] = [pick(all), random.int(4) > 0];
  if (isWriterDead) await world.killWriter();
  if (random.int(3) === 0) await world.replaceDisk(first, 'older');
  await world.start(first);
  await (isWriterDead ? world.recover() : world.write(pick(world.files)));
  await (random.int(2) === 0 ? world.crash(first) : world.replaceDisk(first, 'empty'));
  for (let rest = all.filter((node) => node !== first); rest.length > 0; ) {
    const next = pick(rest);
    rest = rest.filter((node) => node !== next);
    await world.start(next);
  }
}

/** One or two disks are put back to a snapshot from before the last writes. */
async function rollback(choices: Choices): Promise<void> {
  const { world, random, all, pick } = choices;
  const nodes = new Set([pick(all), pick(all)].slice(random.int(2)));
  for (const node of nodes) await world.snapshot(node);
  await writeAll(choices);
  if (random.int(2) === 0) for (const file of world.files) await world.close(file);
  for (const node of nodes) await world.replaceDisk(node, 'older');
  // Alone, the older disks have nothing to be compared with.
  const others = random.int(2) === 0 ? all.filter((node) => !nodes.has(node)) : [];
  await world.crash(...others);
  for (const node of [...nodes, ...others]) await world.start(node);
}

const STEPS: [weight: number, step: (choices: Choices) => Promise<void>][] = [
  [5, ({ world, pick }) => world.write(pick(world.files))],
  [1, ({ world, pick }) => world.close(pick(world.files))],
  [2, ({ world, pick }) => world.clone(pick(world.files.filter((file) => file instanceof RandomModel)))],
  [2, ({ world }) => world.move()],
  [1, ({ world }) => world.killWriter()],
  [2, ({ world, pick, all }) => world.crash(pick(all))],
  [3, ({ world, pick, all }) => world.start(pick(all))],
  [1, ({ world, pick, all }) => world.snapshot(pick(all))],
  [1, ({ world, pick, all }) => world.replaceDisk(pick(all), pick(['older', 'empty'] as const))],
];

export async function runDurability({ seed, rounds, say = () => {} }: DurabilityOptions): Promise<World['counts']> {
  const random = seededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[random.int(items.length)]!;
  const all = ['n1', 'n2', 'n3', 'n4'].slice(0, 3 + (seed % 2));
  const cluster = await startPanguCluster({
    nodes: all.map((id) => ({ id, rack: id })),
    control: { watchMs: 200, repairMs: 300 },
    leases: { intervalMs: 1_000 },
    chunkServer: { report: { firstMs: 300, pauseMs: 10 } },
  });
  const trace: string[] = [];
  const world = new World(cluster, random, (line) => {
    trace.push(line);
    say(line);
  });
  const choices = { world, random, all, pick };
  const steps = STEPS.flatMap(([weight, step]) => Array.from({ length: weight }, () => step));
  try {
    await connectMasters(cluster.cluster.kuafu, cluster.pangu.cluster).setHealing({ settings: { deadAfterMs: 2_000, sweepMs: 2_000 } });
    await world.heal();
    for (let round = 0; round < rounds; round++) {
      const bigStepAt = random.int(STEPS_PER_ROUND);
      for (let i = 0; i < STEPS_PER_ROUND; i++) await (i !== bigStepAt ? pick(steps) : round % 2 === 0 ? rollback : outage)(choices);
      await world.heal();
    }
    return world.counts;
  } catch (error) {
    throw new Error(`seed ${seed}: ${messageOf(error)}\nthe last steps:\n  ${trace.slice(-TRACE_LINES).join('\n  ')}`, { cause: error });
  } finally {
    await world.stop();
    await cluster.stop();
  }
}
