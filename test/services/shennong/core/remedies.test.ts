import { describe, expect, test } from 'vitest';
import { recordsOfEndedAlerts } from '../../../../services/shennong/core/ended-alerts.ts';
import { type ClusterHealth, planRemedy } from '../../../../services/shennong/core/plan-remedy.ts';
import { remedyTargetOf } from '../../../../services/shennong/core/remedy-targets.ts';

const NOTHING: ClusterHealth = { nodes: [], disks: [], isSupervised: false, firing: [] };

describe('a sick node', () => {
  const sick = (node: string) => ({ alert: 'NodeSick', node }) as const;
  const plan = (nodes: ClusterHealth['nodes'], firing: ClusterHealth['firing'] = []) =>
    planRemedy(sick('a'), { ...NOTHING, nodes, firing });
  const three = [{ id: 'a' }, { id: 'b' }, { id: 'c' }];

  test('is drained if two thirds of the nodes go on', () => {
    expect(plan(three)).toEqual({ action: { kind: 'drainJobs', node: 'a' }, text: expect.stringContaining('fuxi undrain a') });
  });

  test('waits for a person if others are drained or sick too', () => {
    expect(plan(three.slice(0, 2)).risk).toBe('only 1 of 2 nodes would take work');
    expect(plan(three, [sick('b')]).risk).toBe('only 1 of 3 nodes would take work');
    expect(plan([...three.slice(0, 2), { id: 'c', problem: 'drained: new disk' }]).risk).toBeDefined();
  });

  test('keeps the reason of a person who has drained it', () => {
    expect(plan([{ id: 'a', problem: 'drained: new disk', isDrained: true }]).action.kind).toBe('none');
  });
});

describe('a slow disk', () => {
  const slow = (disk: string) => ({ alert: 'DiskSlow', node: 'a', disk }) as const;
  const disk = (path: string, freeBytes: number, state = 'healthy') => ({ path, state, freeBytes, totalBytes: 100 });
  const plan = (disks: ClusterHealth['disks'], firing: ClusterHealth['firing'] = []) => {
    const { action, risk } = planRemedy(slow('/1'), { ...NOTHING, disks, firing });
    return [action.kind, risk !== undefined];
  };

  test('is taken out by itself only if other good disks have space', () => {
    expect(plan([disk('/1', 70), disk('/2', 50)])).toEqual(['retireDisk', false]);
    expect(plan([disk('/1', 70), disk('/2', 49)])).toEqual(['retireDisk', true]);
    expect(plan([disk('/1', 70), disk('/2', 90, 'failed')])).toEqual(['drainFiles', true]);
    expect(plan([disk('/1', 70), disk('/2', 90)], [slow('/2')])).toEqual(['drainFiles', true]);
    expect(plan([disk('/1', 70, 'retiring'), disk('/2', 90)])).toEqual(['none', false]);
  });
});

test('a process that hangs is killed only if a launcher starts it again', () => {
  const trouble = remedyTargetOf({ alert: 'ProcessHangs', labels: { role: 'oss', host: 'm1', pid: '7', severity: 'critical' } })!;
  expect(planRemedy(trouble, { ...NOTHING, isSupervised: true }).action).toEqual({ kind: 'restart', pid: 7 });
  expect(planRemedy(trouble, NOTHING)).toEqual({ action: { kind: 'none' }, text: expect.stringContaining('kill process 7 on m1') });
  expect(remedyTargetOf({ alert: 'NodeDown', labels: { node: 'a' } })).toBeUndefined();
});

test('a record has ended only if Prometheus has evaluated its rule, and has no such alert', () => {
  const record = (alert: string, node: string) => ({ alert, labels: { alertname: alert, node, external: 'x' } });
  const rules = [
    { name: 'NodeDown', health: 'ok', alerts: [{ labels: { alertname: 'NodeDown', node: 'a' } }] },
    { name: 'NodeSick', health: 'unknown', alerts: null },
  ];
  const firing = [record('NodeDown', 'a'), record('NodeDown', 'b'), record('NodeSick', 'a'), record('OfAnotherSender', 'a')];
  expect(recordsOfEndedAlerts(firing, { data: { groups: [{ rules }] } })).toEqual([firing[1]]);
});
