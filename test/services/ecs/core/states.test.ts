import { describe, expect, test } from 'vitest';
import { GIB, type Guest } from '../../../../services/ecs/contract.ts';
import { problemsOf, stateOf } from '../../../../services/ecs/core/findings.ts';
import { FAILOVER_FAILED, type MaintenanceFacts, maintenanceFor } from '../../../../services/ecs/core/maintenance.ts';
import { assertQuotas, quotaUsageOf } from '../../../../services/ecs/core/quota.ts';
import type { KeeperStatus } from '../../../../services/ecs/keeper-contract.ts';
import { guestOf } from './records.ts';

describe('care', () => {
  const cases: [string, Partial<Guest>, Partial<MaintenanceFacts>, string | undefined][] = [
    ['all is well', {}, {}, undefined],
    ['only the agent of its node is gone', {}, { up: ['n2'] }, undefined],
    ['only its keeper is gone, which the agent starts again', {}, { keepers: [] }, undefined],
    ['its node is lost', {}, { up: ['n2'], keepers: [] }, 'failOver'],
    ['its node is lost while it is being made', { phase: 'creating' }, { up: [], keepers: [] }, undefined],
    ['its node is lost after it was stopped', { wanted: 'stopped', node: undefined }, { up: [], keepers: [] }, undefined],
    ['its keeper did not start on the node that a failover chose', { stuck: `${FAILOVER_FAILED}: boom` }, { keepers: [] }, 'retryBoot'],
    ['its lost node is back with its keeper', { stuck: `${FAILOVER_FAILED}: no room` }, {}, 'settle'],
    ['it has shut itself down', { wanted: 'stopped' }, {}, 'release'],
    ['the node of a vm is drained', {}, { drained: ['n1'] }, 'evacuate'],
    ['the node of a container is drained', { engine: 'container' }, { drained: ['n1'] }, undefined],
    ['a migration was terminated', { moveTo: 'n2' }, {}, 'settle'],
    ['a keeper is left on another node', {}, { keepers: ['n1', 'n2'] }, 'settle'],
    ['it was stuck on a node that is no longer drained', { stuck: 'no room' }, {}, 'settle'],
  ];
  test.each(cases)('when %s', (_name, record, facts, care) => {
    expect(maintenanceFor(guestOf('dev', record), { up: ['n1', 'n2'], drained: [], keepers: ['n1'], ...facts })).toBe(care);
  });
});

describe('the state', () => {
  const keeper = (more: Partial<KeeperStatus>): KeeperStatus => ({
    node: 'n1',
    revision: 0,
    state: 'running',
    failures: 0,
    links: [],
    ...more,
  });

  test('is unknown while the keeper does not answer, also if the guest should stop', () => {
    for (const wanted of ['running', 'stopped'] as const) expect(stateOf(guestOf('dev', { wanted }), undefined)).toBe('unknown');
    expect(problemsOf(guestOf('dev'), undefined, 0)).toEqual([expect.stringMatching(/^its keeper on n1 does not answer/)]);
  });

  test('is stopped only when the guest has ended', () => {
    const machine = guestOf('dev', { wanted: 'stopped' });
    expect([stateOf(machine, keeper({})), stateOf(machine, keeper({ state: 'stopped' }))]).toEqual(['stopping', 'stopped']);
  });

  test('is failed between two boots that fail', () => {
    expect(stateOf(guestOf('dev'), keeper({ state: 'stopped', failures: 1 }))).toBe('failed');
  });

  test('has a disk that waits as a problem, after some seconds', () => {
    const waiting = keeper({ diskWait: { sinceMs: 0, why: 'ENOSPC' } });
    expect(problemsOf(guestOf('dev'), waiting, 1_000)).toEqual([]);
    expect(problemsOf(guestOf('dev'), waiting, 9_000)).toEqual(['its disk has waited for Pangu for 9 s: ENOSPC']);
  });
});

describe('a quota', () => {
  const snapshots = [{ name: 's', bytes: GIB, atMs: 0 }];
  const all = [
    guestOf('a', { quotaGroup: 'lab', cpu: 0.1, snapshots }),
    guestOf('b', { quotaGroup: 'lab/east', cpu: 0.2, wanted: 'stopped' }),
    guestOf('c', { quotaGroup: 'labour' }),
  ];

  test('counts the parts of a group, stopped guests and snapshots', () => {
    expect(quotaUsageOf('lab', all)).toEqual({ machines: 2, cpu: 0.3, memoryMiB: 2048, diskBytes: 21 * GIB });
    expect(() => assertQuotas({ lab: { cpu: 0.3 } }, [], all)).not.toThrow();
    expect(() => assertQuotas({ lab: { diskBytes: 20 * GIB } }, [], all)).toThrow(
      'may have 20 GiB of disks and snapshots, and would have 21 GiB',
    );
  });

  test('lets a group that is past it change what does not grow', () => {
    expect(() => assertQuotas({ lab: { machines: 0, cpu: 0 } }, all, all.slice(1))).not.toThrow();
  });
});
