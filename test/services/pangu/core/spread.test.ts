import { describe, expect, it, test } from 'vitest';
import { excessBytes, planBalanceMoves, type SpreadNode, targetBytesByNode } from '../../../../services/pangu/core/spread.ts';
import { imbalanceOf } from '../../../helpers/imbalance.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';

const MIB = 1024 * 1024;
interface Cluster {
  nodes: SpreadNode[];
  replicas: { chunk: string; length: number; nodes: string[] }[];
}

/** Chunks on the nodes named, and the nodes' figures made of them. */
function clusterOf(capacities: Record<string, number>, racks: Record<string, string>, replicas: Cluster['replicas']): Cluster {
  const nodes = Object.entries(capacities).map(([id, capacity]) => {
    const bytes = replicas.filter(({ nodes }) => nodes.includes(id)).reduce((sum, { length }) => sum + length, 0);
    return { id, rack: racks[id]!, bytes, freeBytes: capacity - bytes };
  });
  return { nodes, replicas };
}

function apply({ nodes, replicas }: Cluster, moves: ReturnType<typeof planBalanceMoves>): Cluster {
  const changed = replicas.map((replica) => {
    const move = moves.find(({ chunk }) => chunk === replica.chunk);
    return move ? { ...replica, nodes: [...replica.nodes.filter((node) => node !== move.from), move.to] } : replica;
  });
  const capacities = Object.fromEntries(nodes.map(({ id, bytes, freeBytes }) => [id, bytes + freeBytes]));
  return clusterOf(capacities, Object.fromEntries(nodes.map(({ id, rack }) => [id, rack])), changed);
}

function filled(seed: number, ids: string[], racks: Record<string, string>, count: number, lengthOf: () => number): Cluster['replicas'] {
  const random = seededRandom(seed);
  return Array.from({ length: count }, (_, i) => {
    const first = ids[random.int(ids.length)]!;
    const away = ids.filter((id) => racks[id] !== racks[first]);
    const second = (away.length > 0 ? away : ids.filter((id) => id !== first))[random.int(away.length || ids.length - 1)]!;
    const rest = ids.filter((id) => id !== first && id !== second);
    return { chunk: `c${i}`, length: lengthOf(), nodes: [first, second, rest[random.int(rest.length)]!] };
  });
}

const RACKS = { n1: 'r1', n2: 'r1', n3: 'r2', n4: 'r2', n5: 'r3' };

describe('after an empty node joins four filled ones', () => {
  const capacities = { n1: 20_000 * MIB, n2: 20_000 * MIB, n3: 20_000 * MIB, n4: 20_000 * MIB, n5: 20_000 * MIB };
  const before = clusterOf(
    capacities,
    RACKS,
    filled(7, ['n1', 'n2', 'n3', 'n4'], RACKS, 200, () => 64 * MIB),
  );

  it('all are within five percent, no chunk moves twice, and what moves is what was too much', () => {
    const moves = planBalanceMoves(before);
    const after = apply(before, moves);
    expect(imbalanceOf(before.nodes)).toBeGreaterThan(1);
    expect(imbalanceOf(after.nodes)).toBeLessThan(0.05);
    expect(new Set(moves.map(({ chunk }) => chunk)).size).toBe(moves.length);
    const bytes = moves.reduce((sum, { length }) => sum + length, 0);
    expect(bytes).toBeLessThanOrEqual(excessBytes(before.nodes) + 5 * 64 * MIB);
    // Done once, it is done.
    expect(planBalanceMoves({ ...after, moved: new Set() })).toEqual([]);
  });

  it('the same comes of many short steps, each planned anew, with nothing that moved moving again', () => {
    let now = before;
    const moved = new Set<string>();
    for (let step = 0; step < 100; step++) {
      const moves = planBalanceMoves({ ...now, moved, bytesMax: 512 * MIB });
      if (moves.length === 0) break;
      for (const { chunk } of moves) {
        expect(moved.has(chunk)).toBe(false);
        moved.add(chunk);
      }
      now = apply(now, moves);
    }
    expect(imbalanceOf(now.nodes)).toBeLessThan(0.05);
  });
});

it('moves nothing twice though others write all the while, as only who held too much at first gives', () => {
  const ids = Object.keys(RACKS);
  const capacities = Object.fromEntries(ids.map((id) => [id, 20_000 * MIB]));
  let now = clusterOf(
    capacities,
    RACKS,
    filled(7, ['n1', 'n2', 'n3', 'n4'], RACKS, 200, () => 8 * MIB),
  );
  const targets = targetBytesByNode(now.nodes);
  const givers = new Set(now.nodes.filter(({ id, bytes }) => bytes > targets.get(id)!).map(({ id }) => id));
  const moved: string[] = [];
  for (let step = 0; step < 40; step++) {
    const moves = planBalanceMoves({ ...now, givers, bytesMax: 64 * MIB });
    moved.push(...moves.map(({ chunk }) => chunk));
    // All of it to two nodes, so that these become the fullest.
    const written = Array.from({ length: 5 }, (_, i) => ({ chunk: `new-${step}-${i}`, length: 8 * MIB, nodes: ['n5', 'n4'] }));
    now = clusterOf(capacities, RACKS, [...apply(now, moves).replicas, ...written]);
  }
  expect(moved.length).toBeGreaterThan(20);
  expect(new Set(moved).size).toBe(moved.length);
});

it('three disks of 1 TB that hold 300 GB each give an empty disk of 200 GB what fills it like the others: 56 GB', () => {
  const capacities = { n1: 1_000_000, n2: 1_000_000, n3: 1_000_000, n4: 200_000 };
  const replicas = ['n1', 'n2', 'n3'].flatMap((node) =>
    Array.from({ length: 300 }, (_, i) => ({ chunk: `${node}-${i}`, length: 1_000 * MIB, nodes: [node] })),
  );
  const inMib = Object.fromEntries(Object.entries(capacities).map(([id, size]) => [id, size * MIB]));
  const cluster = clusterOf(inMib, { n1: 'r', n2: 'r', n3: 'r', n4: 'r' }, replicas);
  expect(targetBytesByNode(cluster.nodes).get('n4')! / MIB).toBe(56_250);
  const after = apply(cluster, planBalanceMoves(cluster));
  expect(after.nodes.find(({ id }) => id === 'n4')!.bytes / MIB).toBe(56_000);
  expect(planBalanceMoves(after)).toEqual([]);
});

it('a disk twice as large gets twice as much', () => {
  const capacities = { n1: 2_000 * MIB, n2: 1_000 * MIB, n3: 1_000 * MIB };
  const replicas = Array.from({ length: 100 }, (_, i) => ({ chunk: `c${i}`, length: 8 * MIB, nodes: ['n2'] }));
  const cluster = clusterOf(capacities, { n1: 'r', n2: 'r', n3: 'r' }, replicas);
  expect([...targetBytesByNode(cluster.nodes).values()]).toEqual([400 * MIB, 200 * MIB, 200 * MIB]);
  const after = apply(cluster, planBalanceMoves(cluster));
  expect(after.nodes.map(({ bytes }) => bytes / MIB)).toEqual([400, 200, 200]);
});

test.each([
  ['nothing where all are alike', ['n1', 'n2', 'n3', 'n4'], {}],
  ['nothing where there is nothing', [], {}],
])('moves %s', (_, holders, more) => {
  const replicas = holders.map((node, i) => ({ chunk: `c${i}`, length: MIB, nodes: [node] }));
  const cluster = clusterOf({ n1: 100 * MIB, n2: 100 * MIB, n3: 100 * MIB, n4: 100 * MIB }, RACKS, replicas);
  expect(planBalanceMoves({ ...cluster, ...more })).toEqual([]);
});

it('fills one node that lacks much, though each of the others holds only a little too much', () => {
  const ids = ['n1', 'n2', 'n3', 'n4'];
  const replicas = ids.flatMap((node) => Array.from({ length: 20 }, (_, i) => ({ chunk: `${node}-${i}`, length: 65_536, nodes: [node] })));
  const short = Array.from({ length: 15 }, (_, i) => ({ chunk: `n5-${i}`, length: 65_536, nodes: ['n5'] }));
  const cluster = clusterOf({ n1: 100 * MIB, n2: 100 * MIB, n3: 100 * MIB, n4: 100 * MIB, n5: 100 * MIB }, RACKS, [...replicas, ...short]);
  expect(apply(cluster, planBalanceMoves(cluster)).nodes.map(({ bytes }) => bytes / 65_536)).toEqual([19, 19, 19, 20, 18]);
});

it('moves nothing where what is uneven is a few small files', () => {
  const replicas = Array.from({ length: 6 }, (_, i) => ({ chunk: `c${i}`, length: 19, nodes: ['n1'] }));
  const cluster = clusterOf({ n1: 100 * MIB, n2: 100 * MIB, n3: 100 * MIB }, RACKS, replicas);
  expect([planBalanceMoves(cluster), excessBytes(cluster.nodes)]).toEqual([[], 0]);
});

it('moves nothing where a chunk would come into one rack with another of its replicas', () => {
  const replicas = Array.from({ length: 20 }, (_, i) => ({ chunk: `c${i}`, length: MIB, nodes: ['n1', 'n3'] }));
  const cluster = clusterOf({ n1: 100 * MIB, n3: 100 * MIB, n4: 100 * MIB }, RACKS, replicas);
  for (const move of planBalanceMoves(cluster)) expect(move).toMatchObject({ from: 'n3', to: 'n4' });
});

it('never makes it worse, never moves twice, never crowds, whatever the cluster (random, from a seed)', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = seededRandom(seed);
    const ids = Array.from({ length: 3 + random.int(8) }, (_, i) => `n${i}`);
    const racks = Object.fromEntries(ids.map((id) => [id, `r${random.int(3)}`]));
    const replicas = filled(seed, ids.slice(0, 3 + random.int(ids.length - 2)), racks, random.int(150), () => (1 + random.int(64)) * MIB);
    const capacities = Object.fromEntries(ids.map((id) => [id, (10_000 + random.int(20_000)) * MIB]));
    const before = clusterOf(capacities, racks, replicas);
    const moves = planBalanceMoves(before);
    const after = apply(before, moves);
    expect(excessBytes(after.nodes), `seed ${seed}`).toBeLessThanOrEqual(excessBytes(before.nodes));
    expect(new Set(moves.map(({ chunk }) => chunk)).size, `seed ${seed}`).toBe(moves.length);
    after.replicas.forEach((replica, i) => {
      const apart = (nodes: string[]): number => new Set(nodes.map((node) => racks[node])).size;
      expect(new Set(replica.nodes).size, `seed ${seed}`).toBe(3);
      expect(apart(replica.nodes), `seed ${seed}`).toBeGreaterThanOrEqual(Math.min(2, apart(replicas[i]!.nodes)));
    });
  }
});
