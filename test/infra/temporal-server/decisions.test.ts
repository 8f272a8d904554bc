import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { TEMPORAL_VERSION, TEMPORAL_VERSIONS, versionProblem, versionSteps } from '../../../infra/setup/temporal-versions.ts';
import { databaseNames } from '../../../infra/temporal-server/database-url.ts';
import { mustRestart, nextSuspicion, type Observation, type Suspicion } from '../../../infra/temporal-server/verdict.ts';

function restarts(observations: Observation[], everyMs = 2_000): boolean {
  let suspicion: Suspicion | undefined;
  return observations.some((seen, i) => {
    suspicion = nextSuspicion(suspicion, seen, i * everyMs);
    return suspicion && mustRestart(suspicion, i * everyMs);
  });
}
const times = (count: number, seen: Observation): Observation[] => Array(count).fill(seen);

describe('the watchdog', () => {
  it('leaves exactly one largest side of any split running', () => {
    fc.assert(
      fc.property(fc.array(fc.nat(3), { minLength: 1, maxLength: 5 }), (sideOf) => {
        const rings = [...new Set(sideOf)].map((side) => sideOf.flatMap((each, i) => (each === side ? `10.0.0.${i}:7423` : [])));
        const left = rings.filter(
          (ring) => !restarts(times(5, { kind: 'serving', ring, otherRings: rings.filter((each) => each !== ring) })),
        );
        expect(left.map(({ length }) => length)).toEqual([Math.max(...rings.map(({ length }) => length))]);
      }),
    );
  });

  it('restarts a failing server, but not for an outage of Postgres or a freeze of its host', () => {
    const failing: Observation = { kind: 'failing', problem: '' };
    expect(restarts(times(16, failing))).toBe(true);
    expect(restarts([...times(10, failing), ...times(100, { kind: 'no-database' }), ...times(10, failing)])).toBe(false);
    expect(restarts(times(2, failing), 600_000)).toBe(false);
  });
});

describe('versions', () => {
  it('are listed without a gap', () => {
    expect(versionSteps('1.31.0', TEMPORAL_VERSION)).toEqual(TEMPORAL_VERSIONS);
  });

  it('every step of an upgrade is allowed, and none can be left out', () => {
    fc.assert(
      fc.property(fc.nat(120), fc.nat(9), (minor, distance) => {
        const path = [`1.${minor}.1`, ...versionSteps(`1.${minor}.1`, `1.${minor + distance}.2`)];
        expect(path.at(-1)).toBe(`1.${minor + distance}.2`);
        for (const [i, from] of path.entries())
          for (const [j, to] of path.entries()) expect(versionProblem(from, to) === undefined).toBe(Math.abs(i - j) <= 1);
      }),
    );
  });
});

it('clusters that share a Postgres get different databases, and unusable URLs are refused', () => {
  expect(['feitian', 'shop'].map((name) => databaseNames(`postgres://u@h/${name}`).temporal)).toEqual(['temporal', 'shop_temporal']);
  expect(() => databaseNames('postgres://u@a:1,b:2/x')).toThrow('one host');
  expect(() => databaseNames('postgres://u@h/a%22b')).toThrow('database name');
});
