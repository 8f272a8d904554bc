import { expect, it } from 'vitest';
import { RateLimiter } from '../../../../services/pangu/core/pace.ts';
import { pickCopy, pickMoveToOtherRack, splitByFreeSpace } from '../../../../services/pangu/core/pick-copy.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';

const SERVERS = ['n1', 'n2', 'n3', 'n4'].map((id, i) => ({ id, rack: i < 2 ? 'r1' : 'r2', freeBytes: 1_000 }));
const chunk = (id: string, ...nodes: string[]) => ({ chunk: id, length: 10, nodes });
const pick = (lacking: ReturnType<typeof chunk>[], busy: Record<string, number> = {}, servers = SERVERS) =>
  pickCopy(lacking, servers, new Map(Object.entries(busy)), 2, seededRandom(1));

it('takes the first, from the least busy that has it, to another rack', () => {
  expect(pick([chunk('a', 'n1', 'n2'), chunk('b', 'n3')], { n1: 1 })).toMatchObject({
    chunk: 'a',
    source: 'n2',
    to: expect.stringMatching(/n3|n4/),
  });
});

it('lets the next go first while all that have one are busy, and waits when all are', () => {
  expect(pick([chunk('a', 'n1'), chunk('b', 'n3')], { n1: 2 })).toMatchObject({ chunk: 'b', source: 'n3' });
  expect(pick([chunk('a', 'n1')], { n1: 2 })).toBeUndefined();
  expect(pick([chunk('a', 'n1')], { n2: 2, n3: 2, n4: 2 })).toBeUndefined();
  expect(pick([])).toBeUndefined();
});

it('waits for the rack where the copy belongs, and lets others go first meanwhile', () => {
  const servers = [...SERVERS, { id: 'n5', rack: 'r1', freeBytes: 1_000 }].filter(({ id }) => id !== 'n3');
  expect(pick([chunk('a', 'n1', 'n2')], { n4: 2 }, servers)).toBeUndefined();
  expect(pick([chunk('a', 'n1', 'n2'), chunk('b', 'n1', 'n4')], { n4: 2 }, servers)).toMatchObject({ chunk: 'b' });
  expect(pick([chunk('a', 'n1', 'n2')], { n4: 1 }, servers)).toMatchObject({ to: 'n4' });
});

it('moves one of two replicas that share a rack into one that has none, where there is such a rack with space', () => {
  const apart = (servers: typeof SERVERS, ...nodes: string[]) => pickMoveToOtherRack(chunk('a', ...nodes), servers, seededRandom(1));
  expect(apart(SERVERS, 'n1', 'n2')).toEqual({ from: expect.stringMatching(/n1|n2/), to: expect.stringMatching(/n3|n4/) });
  expect(apart(SERVERS, 'n1', 'n3')).toBeUndefined();
  expect(apart(SERVERS, 'n1', 'n2', 'n3')).toBeUndefined();
  expect(
    apart(
      SERVERS.map((server) => ({ ...server, freeBytes: server.rack === 'r2' ? 5 : 1_000 })),
      'n1',
      'n2',
    ),
  ).toBeUndefined();
});

it('never copies to one that has it, is about to leave or is full', () => {
  const servers = SERVERS.map((server) => ({ ...server, freeBytes: server.id === 'n3' ? 5 : 1_000, draining: server.id === 'n4' }));
  expect(pick([chunk('a', 'n1', 'n2')], {}, servers)).toBeUndefined();
  expect(pick([chunk('a', 'n1')], {}, servers)).toMatchObject({ to: 'n2' });
});

it('keeps those for which no server has space out of the way of those that fit', () => {
  const servers = SERVERS.map((server) => ({ ...server, freeBytes: server.id === 'n1' ? 1_000 : 20 }));
  const large = Array.from({ length: 200 }, (_, i) => ({ ...chunk(`large-${i}`, 'n1'), length: 50 }));
  const random = { ...chunk('random', 'n1'), roomBytes: 30 };
  const { fitting, short } = splitByFreeSpace([...large, random, chunk('small', 'n1')], servers);
  expect(fitting).toEqual([chunk('small', 'n1')]);
  expect(short).toHaveLength(201);
  expect(splitByFreeSpace([random], SERVERS)).toEqual({ fitting: [random], short: [] });
});

it('paces bytes: each piece begins when those before it are through, and idle time is not saved up', () => {
  const pace = new RateLimiter(1_000);
  expect(pace.take(500, 0)).toBe(0);
  expect(pace.take(500, 0)).toBe(500);
  expect(pace.take(500, 100)).toBe(900);
  expect(pace.take(500, 60_000)).toBe(0);
  expect(pace.take(500, 60_000)).toBe(500);
  pace.bytesPerSecond = Number.POSITIVE_INFINITY;
  pace.take(1e12, 70_000);
  expect(pace.take(1, 70_000)).toBe(0);
});
