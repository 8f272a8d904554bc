import fc from 'fast-check';
import { expect, test } from 'vitest';
import { groupOf, type PatroniStatus } from '../../../../services/postgres/core/group.ts';
import { replicationFor } from '../../../../services/postgres/core/replication.ts';

const STANDBYS = ['b', 'c', 'd', 'e'];
const standby: PatroniStatus = { isPrimary: false, state: 'running', xlog: { replayed_location: 90 } };
const primaryOf = (names: string[]): PatroniStatus => ({
  isPrimary: true,
  state: 'running',
  xlog: { location: 100 },
  replication: names.map((name) => ({ application_name: name, state: 'streaming' })),
});
const subsetsOf = (names: string[]): string[][] =>
  names.reduce<string[][]>((all, name) => all.flatMap((each) => [each, [...each, name]]), [[]]);

test.each([
  [1, 0, false, 1, false],
  [2, 1, true, 1, false],
  [3, 1, false, 1, false],
  [3, 2, false, 1, true],
  [3, 0, true, 1, true],
  [4, 3, true, 1, true],
  [5, 2, true, 2, true],
])('%i hosts with %i standbys (strict: %s) want %i copies on standbys (strict: %s)', (hosts, streaming, wasStrict, count, isStrict) => {
  expect(replicationFor(hosts, streaming, wasStrict)).toEqual({ count, isStrict });
});

test('a deposed primary, a clone and a host that does not answer protect nothing', () => {
  const statuses = {
    e: primaryOf([]),
    a: primaryOf(['b', 'c']),
    b: standby,
    c: undefined,
    d: { isPrimary: false, state: 'creating replica' },
  };
  expect(groupOf(new Map(Object.entries(statuses)), { leader: 'a', sync_standby: 'b,c', quorum: 1 }, true)).toMatchObject({
    primary: 'a',
    members: [
      { state: 'waiting' },
      { state: 'primary' },
      { state: 'streaming', isSynchronous: true, lagBytes: 10 },
      { state: 'down' },
      { state: 'cloning' },
    ],
    acceptsWrites: true,
    survives: 0,
  });
});

test('a group survives as many failures as a search through all of them finds', () => {
  fc.assert(
    fc.property(
      fc.subarray(STANDBYS),
      fc.subarray(STANDBYS, { minLength: 1 }),
      fc.nat(),
      fc.boolean(),
      (alive, voters, random, isStrict) => {
        const copies = 1 + (random % voters.length);
        const commits = subsetsOf(voters).filter(({ length }) => length === copies);
        const isFatal = (failed: string[]): boolean => {
          const left = ['a', ...alive].filter((name) => !failed.includes(name));
          return left.length < (isStrict ? 2 : 1) || commits.some((holders) => !['a', ...holders].some((name) => left.includes(name)));
        };
        const fewest = Math.min(
          ...subsetsOf(['a', ...alive])
            .filter(isFatal)
            .map(({ length }) => length),
        );
        const statuses = new Map(STANDBYS.map((name) => [name, alive.includes(name) ? standby : undefined])).set('a', primaryOf(alive));
        const group = groupOf(statuses, { leader: 'a', sync_standby: voters.join(','), quorum: voters.length - copies }, isStrict);
        expect(group).toMatchObject({ survives: Math.max(0, fewest - 1), acceptsWrites: fewest > 0 });
      },
    ),
  );
});
