/** Compares the demand with what the scheduler really grants when hosts join. */
import { expect, test } from 'vitest';
import type { Random } from '../../../../services/base/random.ts';
import { demandOf } from '../../../../services/fuxi/core/pool/demand.ts';
import { applyPoolEvent } from '../../../../services/fuxi/core/pool/events.ts';
import { blockingReservationOf, waitingRequesters } from '../../../../services/fuxi/core/pool/queues.ts';
import { schedule } from '../../../../services/fuxi/core/pool/schedule.ts';
import { freeSlotsFor } from '../../../../services/fuxi/core/pool/slots.ts';
import type { Pool, PoolNode } from '../../../../services/fuxi/core/pool/state.ts';
import type { Demand } from '../../../../services/fuxi/demand-contract.ts';
import type { GroupSettings } from '../../../../services/fuxi/groups-contract.ts';
import { NODE_LEVEL } from '../../../../services/fuxi/labels-contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { ask, nodeOf, poolOf } from './pool-builders.ts';

const LABELS: Record<string, string>[] = [{}, {}, { disk: 'ssd' }, { zone: 'b' }, { team: 'c' }];
const GROUPS = ['a', 'a/x', 'a/y', 'b', 'c', 'default'];
/** A property skips up to 2.5 % of the pools. The rest of this limit allows for chance in a hundred rounds. */
const SKIPPED_SHARE_MAX = 0.15;

interface Features {
  quotas: boolean;
  slots: boolean;
  /** Gangs, and containers of several sizes. With them, the order of grants decides how many containers fit a limit. */
  sizes: boolean;
}

function poolFrom({ int }: Random, { quotas, slots, sizes }: Features): Pool {
  const pick = <T>(items: readonly T[]): T => items[int(items.length)]!;
  const pool = poolOf({});
  const groups: Record<string, GroupSettings> = { c: { nodes: { team: 'c' } } };
  for (const name of ['a', 'a/x', 'b']) if (quotas && int(3) > 0) groups[name] = { max: { cpu: 1 + int(20) } };
  applyPoolEvent(pool, { kind: 'groups', groups: Object.entries(groups) });
  for (let i = int(5); i > 0; i--) addNode(pool, { cpu: 1 + int(6), memoryMiB: 4_096, virtual: { gpu: int(3) } }, pick(LABELS));
  for (let i = 1 + int(10); i > 0; i--) {
    const size = sizes ? { cpu: pick([0.1, 1, 2, 7]), memoryMiB: pick([256, 1_500]) } : { cpu: 1, memoryMiB: 256 };
    ask(pool, `task-${i}`, {
      want: 1 + int(12),
      gang: sizes && int(4) === 0,
      quotaGroup: pick(GROUPS),
      priority: 4 + int(3),
      labels: { ...pick(LABELS), ...pick([{}, NODE_LEVEL]) },
      avoid: pool.nodes.has('node-0') ? pick([[], [], ['node-0']]) : [],
      resources: { ...size, virtual: { gpu: pick([0, 0, 1]) }, ...(slots && int(2) === 0 && { slots: { 'default/crm': 8 } }) },
    });
    settle(pool);
  }
  return pool;
}

function addNode(pool: Pool, capacity: PoolNode['capacity'], labels: Record<string, string>): void {
  const node = nodeOf(`node-${pool.nodes.size}`, 0, { capacity, labels: { ...labels, ...NODE_LEVEL } });
  applyPoolEvent(pool, { kind: 'nodeUp', node });
}

/** @returns the demand when the scheduler has nothing more to grant */
function settle(pool: Pool): Demand {
  let before: number;
  do {
    before = pool.containers.size;
    schedule(pool, 0);
  } while (pool.containers.size > before);
  return demandOf(pool, 0)!;
}

/**
 * Lets each kind of host join without a limit. The demand does not foresee that they can change what reservations of quota or slots hold back: they
 * can reorder the groups' dominant shares, and give effect to the reservation of a gang.
 */
function joinUnlimitedHosts(pool: Pool): { grants: number; isForeseeable: boolean } {
  const before = pool.containers.size;
  const waiting = waitingRequesters(pool);
  const heldBack = () => waiting.map((each) => `${freeSlotsFor(pool, each)} ${blockingReservationOf(each)?.key}`).join();
  const heldBackBefore = heldBack();
  for (const labels of LABELS) addNode(pool, { cpu: 1e4, memoryMiB: 1e7, virtual: { gpu: 1e4 } }, labels);
  const isForeseeable = heldBack() === heldBackBefore;
  settle(pool);
  return { grants: pool.containers.size - before, isForeseeable };
}

/** @param check returns `skipped` for a pool to which its property does not apply */
function forEachPool(features: Features, check: (pool: Pool, message: string) => 'skipped' | 'checked'): void {
  const rounds = seeds(800);
  let skipped = 0;
  for (let seed = RUN_SEED; seed < RUN_SEED + rounds; seed++)
    if (check(poolFrom(seededRandom(seed), features), `seed ${seed}`) === 'skipped') skipped++;
  expect(skipped / rounds).toBeLessThan(SKIPPED_SHARE_MAX);
}

test.each([
  { quotas: true, slots: false, sizes: false },
  { quotas: false, slots: true, sizes: false },
])('the demand is exactly what unlimited hosts get, with %o', (features) => {
  forEachPool(features, (pool, message) => {
    const { total } = settle(pool);
    expect(total.containers, message).toBe(joinUnlimitedHosts(pool).grants);
    return 'checked';
  });
});

test('there is demand exactly if unlimited hosts get any work', () => {
  forEachPool({ quotas: true, slots: true, sizes: true }, (pool, message) => {
    const { total, byLabel } = settle(pool);
    const { grants, isForeseeable } = joinUnlimitedHosts(pool);
    if (!isForeseeable) return 'skipped';
    const hasWork = grants > 0;
    expect([total.containers > 0, byLabel.length > 0], message).toEqual([hasWork, hasWork]);
    return 'checked';
  });
});

test('a scaler that starts hosts of the largest size brings the demand to 0, and further hosts then get no work', () => {
  forEachPool({ quotas: true, slots: true, sizes: true }, (pool, message) => {
    // A host can go to a task of another row, whose own row then shrinks or stays.
    for (let round = 0; round < 20; round++)
      for (const { containers, largest, labels } of settle(pool).byLabel)
        for (let i = 0; i < containers; i++) addNode(pool, largest, labels);
    expect(settle(pool), message).toMatchObject({ total: { containers: 0, cpu: 0, memoryMiB: 0 }, byLabel: [] });
    const { grants, isForeseeable } = joinUnlimitedHosts(pool);
    if (!isForeseeable) return 'skipped';
    expect(grants, message).toBe(0);
    return 'checked';
  });
});

test('stopping all idle nodes loses no container and adds no demand', () => {
  forEachPool({ quotas: true, slots: true, sizes: true }, (pool, message) => {
    const { total, idle } = settle(pool);
    const order = waitingRequesters(pool);
    const effects = idle.flatMap(({ node }) => applyPoolEvent(pool, { kind: 'nodeDown', node, reason: 'stopped' }));
    expect(effects, message).toEqual([]);
    // The groups' dominant shares change too, and in another order more containers may fit a limit.
    if (waitingRequesters(pool).some((requester, i) => requester !== order[i])) return 'skipped';
    expect(demandOf(pool, 0)!.total.containers, message).toBeLessThanOrEqual(total.containers);
    return 'checked';
  });
});
