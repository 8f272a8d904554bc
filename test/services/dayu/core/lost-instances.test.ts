import { expect, test } from 'vitest';
import type { Application } from '../../../../services/dayu/contract.ts';
import { isAttemptDue, releaseToStart, replacementRollout } from '../../../../services/dayu/core/lost-instances.ts';

const [V1, V2] = ['1.0.0', '2.0.0'].map((version) => ({ version, configuration: 0 }));
const on = (node: string, web?: number, release = V1) => ({ node, ...release, ...(web === undefined ? {} : { instances: { web } }) });
const releases = (web: object) => [V1!, V2!].map(({ version }) => ({ version, descriptor: { roles: { web } } }));
const service = (more: object = {}) =>
  ({
    application: 'shop',
    releases: releases({ instances: 3 }),
    desired: V1,
    placements: [on('a', 2), on('b', 1)],
    ...more,
  }) as unknown as Application;

test.each<[string, object, string[], object | undefined]>([
  ['all instances run', {}, [], undefined],
  ['a node is lost', {}, ['b'], V1],
  ['no placement is left', { placements: [] }, [], V1],
  ['some instances had no room', { scale: { web: 4 } }, [], V1],
  ['it is scaled to zero', { placements: [], scale: { web: 0 } }, [], undefined],
  ['it is stopped', { stopped: true }, ['b'], undefined],
  ['it was restored from a backup', { held: true, placements: [] }, [], undefined],
  ['it was removed from all nodes but the lost one', { desired: undefined }, ['b'], undefined],
  ['a person chose its nodes', { releases: releases({}), placements: [on('a'), on('b')] }, ['b'], undefined],
  ['an aborted rollout left two versions running', { placements: [on('a', 1, V2), on('b', 1), on('c', 1)] }, ['b'], undefined],
  ['an aborted rollout had changed all nodes', { placements: [on('b', 3, V2)], rollout: { state: 'aborted' } }, ['b'], V2],
  ['the canary died with its node', { placements: [on('a', 2), on('b', 1, V2)], rollout: { state: 'failed' } }, ['b'], V1],
  ['the only node died in a rollout', { placements: [on('b', 3, V2)], rollout: { state: 'failed' } }, ['b'], V1],
])('what is started when %s', (_name, more, lost, release) => {
  expect(releaseToStart(service(more), new Set(lost))).toEqual(release);
});

test('attempts are repeated after growing pauses of at most five minutes, and at once when nodes come or go', () => {
  const due = (count: number, atMs: number, nodes = 'a') => isAttemptDue(service(), { nodes: 'a', atMs: 0, count }, { nodes, atMs });
  expect([due(1, 4_000), due(1, 5_000), due(3, 19_000), due(3, 20_000), due(2_000, 300_000)]).toEqual([false, true, false, true, true]);
  expect(due(9, 0, 'a,b')).toBe(true);
});

test('a replacement is not judged by its answers, and gets as long to start as the version got', () => {
  expect(replacementRollout(service(), V1!, 90_000)).toMatchObject({
    ...V1,
    partly: true,
    gate: { health: 'none', healthyWithinMs: 90_000 },
  });
});
