import { describe, expect, it } from 'vitest';
import { type BalanceFacts, idleStateOf, type LastBalance, unevenStateOf } from '../../../../services/pangu/core/auto-balance.ts';
import { REPAIR_DEFAULTS } from '../../../../services/pangu/core/repair-settings.ts';
import type { ChunkServerState } from '../../../../services/pangu/master-contract.ts';
import type { WorkResult } from '../../../../services/pangu/work-contract.ts';

const MINUTE_MS = 60_000;

function serverOf(node: string, bytes: number, more: Partial<ChunkServerState> = {}): ChunkServerState {
  const space = { bytes, freeBytes: 100 - bytes, totalBytes: 100, replicas: 1 };
  return { node, rack: node, machine: node, devices: [node], disks: [], up: true, draining: false, ...space, ...more };
}

const UNEVEN: BalanceFacts = {
  settings: REPAIR_DEFAULTS,
  servers: [serverOf('a', 80), serverOf('b', 0)],
  isUpgrading: false,
  isNodeAway: false,
  isRepairing: false,
  hasOtherWork: false,
};

describe('whether a cluster needs a balance', () => {
  it.each([
    ['a difference of 11 points', [serverOf('a', 61), serverOf('b', 50)], undefined],
    ['a difference of 9 points', [serverOf('a', 59), serverOf('b', 50)], 'even'],
    ['a drained node', [serverOf('a', 50), serverOf('b', 50), serverOf('c', 0, { draining: true })], 'even'],
    ['a node without capacity', [serverOf('a', 61), serverOf('b', 50), serverOf('c', 0, { freeBytes: 0 })], undefined],
    ['nodes on one disk', [serverOf('a', 80), serverOf('b', 0, { devices: ['a'] })], 'sharedDisk'],
    ['a server of an older release', [serverOf('a', 80), serverOf('b', 0, { devices: undefined })], 'sharedDisk'],
  ])('%s', (_, servers, state) => {
    expect(idleStateOf({ settings: REPAIR_DEFAULTS, servers })).toBe(state);
  });
});

describe('when a balance starts', () => {
  it('only after the nodes have differed for five minutes', () => {
    expect(unevenStateOf(UNEVEN, 4 * MINUTE_MS, { kind: 'none' })).toBe('settling');
    expect(unevenStateOf(UNEVEN, 5 * MINUTE_MS, { kind: 'none' })).toBe('due');
  });

  it.each([
    [{ isUpgrading: true, isNodeAway: true }, 'upgrade'],
    [{ isNodeAway: true }, 'nodeAway'],
    [{ isRepairing: true }, 'repair'],
    [{ hasOtherWork: true }, 'otherWork'],
  ])('not with %o', (facts, state) => {
    expect(unevenStateOf({ ...UNEVEN, ...facts }, 99 * MINUTE_MS, { kind: 'none' })).toBe(state);
  });

  const ended = (minutesAgo: number, result?: Partial<WorkResult>): LastBalance => ({
    kind: 'ended',
    agoMs: minutesAgo * MINUTE_MS,
    result: result && { outcome: 'incomplete', replicas: 0, bytes: 0, replicasLeft: 0, bytesLeft: 1, message: '', ...result },
  });
  it.each([
    ['still runs', { kind: 'running' } as const, 'running'],
    ['has just ended', ended(4, { outcome: 'done' }), 'settling'],
    ['has moved something', ended(5, { bytes: 1 }), 'due'],
    ['has ended for a repair', ended(5, { obstacle: 'repair' }), 'due'],
    ['could move nothing', ended(59, {}), 'stuck'],
    ['was cancelled', ended(59), 'stuck'],
    ['could move nothing an hour ago', ended(60, {}), 'due'],
  ])('the last one %s', (_, last, state) => {
    expect(unevenStateOf(UNEVEN, 99 * MINUTE_MS, last)).toBe(state);
  });
});
