import { expect, test } from 'vitest';
import { mayBypass } from '../../../../services/router/bypass/bypass.ts';
import { FAILED_PROBES_MAX, nextRoute, type PrimaryRoute, type Probe } from '../../../../services/router/core/bypass.ts';
import type { Instance, Service } from '../../../../services/router/core/services.ts';

const names = { application: 'rds-shop', role: 'primary' };
const path = { source: '10.0.0.1', host: '10.0.0.2', port: 20_000 };
const first: Instance = { ...names, ...path, version: '', pid: 1, isPrimary: true, inFlight: 0, lastRequest: 0, failedAtMs: 0 };
const serviceOf = (...instances: Instance[]): Service => ({
  ...names,
  instances: new Set(instances),
  isScaled: false,
  requests: 0,
  open: 0,
});
const open: PrimaryRoute = { port: 15_000, to: path, instance: first, state: 'open' };

test.each<[string, PrimaryRoute | undefined, Service | undefined, Partial<Probe>, string | undefined]>([
  ['opens for a primary that answers', undefined, serviceOf(first), {}, 'open'],
  ['waits for the first probe', undefined, serviceOf(first), { path: undefined }, undefined],
  ['does not open for a primary that no longer answers', undefined, serviceOf(first), { failures: 1 }, undefined],
  ['keeps its connections while no primary is registered', open, serviceOf(), {}, 'kept'],
  ['keeps its connections after one failed probe', open, serviceOf(first), { failures: 1 }, 'kept'],
  ['opens again when the same process registers', { ...open, state: 'kept' }, serviceOf({ ...first }), {}, 'open'],
  ['is fenced by a later claim to be the primary', open, serviceOf(first, { ...first, pid: 2 }), {}, 'fenced'],
  ['is fenced when its host stays silent', open, serviceOf(), { failures: FAILED_PROBES_MAX }, 'fenced'],
  ['is fenced when this host gets another address', open, serviceOf(first), { path: { ...path, source: '10.0.0.9' } }, 'fenced'],
  ['is fenced when its port closes', open, undefined, {}, 'fenced'],
  ['is fenced when another database gets its port', open, { ...serviceOf(), application: 'rds-other' }, {}, 'fenced'],
  ['stays fenced', { ...open, state: 'fenced' }, serviceOf(first), {}, 'fenced'],
])('a route %s', (_, route, service, probe, state) => {
  expect(nextRoute(open.port, route, service, () => ({ path, failures: 0, ...probe }))?.state).toBe(state);
});

test('only the primaries of databases are bypassed', () => {
  expect([{}, { role: 'reader' }, { application: 'shop' }].map((other) => mayBypass({ ...serviceOf(), ...other }))).toEqual([
    true,
    false,
    false,
  ]);
});
