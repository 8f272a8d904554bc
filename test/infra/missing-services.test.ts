import { expect, test } from 'vitest';
import { worseThanBefore } from '../../infra/cli/cluster/service-recovery.ts';
import { type AgentReport, differenceOf } from '../../infra/cli/dayu/missing-services.ts';
import type { Instance } from '../../services/dayu/agent-contract.ts';
import type { Application } from '../../services/dayu/contract.ts';

const on = (node: string, version = 'v1') => ({ node, version, configuration: 0, instances: { web: 1 } });
const releases = (web: object) => ['v1', 'v2'].map((version) => ({ version, descriptor: { roles: { web } } }));
const shop = (more: object = {}) =>
  ({
    ...{ application: 'shop', releases: releases({ instances: 2 }), desired: { version: 'v1', configuration: 0 } },
    ...{ placements: [on('a'), on('b')], configuration: { values: {} }, ...more },
  }) as unknown as Application;
const instance = (node: string, more: object = {}) => ({ application: 'shop', role: 'web', node, state: 'healthy', ...more }) as Instance;
const agent = (node: string, more: object = {}): AgentReport => ({ node, instances: [instance(node, more)], applications: ['shop'] });
const failed = { workflowId: 'rollout-shop-after-12345678', user: 'dayu', state: 'rolledBack', reason: 'StartFailed: boom' };

test.each<[string, object, AgentReport[], RegExp | undefined]>([
  ['all is well', {}, [agent('a'), agent('b')], undefined],
  ['it is stopped', { stopped: true }, [], undefined],
  ['it was removed', { desired: undefined, placements: [] }, [], undefined],
  ['it is scaled to zero', { scale: { web: 0 }, placements: [] }, [], undefined],
  [
    'its replacement failed',
    { placements: [], rollout: failed },
    [],
    /has 0 of 2 instances of web healthy \(StartFailed: boom; Dayu keeps/,
  ],
  ['a node is down', {}, [agent('a')], /has 1 of 2 .*no answer from b/],
  ['an instance crashes', {}, [agent('a'), agent('b', { state: 'failed', message: 'exit code 3' })], /failed on b: exit code 3/],
  ['it was restored with no placement', { placements: [], held: true }, [], /to start it: feitian dayu start shop/],
  [
    'it was restored with bindings',
    { placements: [], held: true, configuration: { values: { API: 'http://api.localhost:1', MODE: 'a' }, secrets: { DATABASE_URL: 'x' } } },
    [],
    /API, DATABASE_URL may still lead to the original's.*to start it: feitian dayu deploy shop v1/,
  ],
  ['a rollout stopped halfway', { placements: [on('a'), on('b', 'v2')] }, [agent('a'), agent('b')], /runs v1 .* and v2 .*stopped halfway/],
  ['the nodes that a person chose have left', { releases: releases({}), placements: [] }, [], /runs nowhere/],
  [
    'its removal is unfinished',
    { rollout: { state: 'failed', isRemoval: true, reason: 'not removed: a' } },
    [],
    /not yet removed from a, b/,
  ],
])('what is said of a service when %s', (_name, more, reports, said) => {
  const found = differenceOf(shop(more), reports, { dir: '.', isRollingOut: false });
  expect(found && `${found.problem}; ${found.advice}`).toEqual(said && expect.stringMatching(said));
});

test('during a rollout, only a role without any healthy instance is named', () => {
  const during = (reports: AgentReport[]) => differenceOf(shop(), reports, { dir: '.', isRollingOut: true });
  expect([during([agent('a')]), during([])?.problem]).toEqual([undefined, expect.stringContaining('0 of 2')]);
});

test('after an upgrade, a service counts as down only if it has fewer healthy instances than before and than it should', () => {
  const [one, two] = [[instance('a')], [instance('a'), instance('b')]];
  const isWorse = (more: object, before: Instance[], now: Instance[]): boolean => worseThanBefore([shop(more)], before, now).length > 0;
  expect([isWorse({}, two, one), isWorse({ placements: [] }, one, [])]).toEqual([true, true]);
  expect([isWorse({}, one, one), isWorse({ scale: { web: 1 } }, two, one), isWorse({ stopped: true }, two, [])]).toEqual([
    false,
    false,
    false,
  ]);
});
