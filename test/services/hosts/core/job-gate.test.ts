import { expect, test } from 'vitest';
import { type GateFacts, JobGate } from '../../../../services/hosts/core/job-gate.ts';

/** What a worker of 0.6.0 decides after each of these observations, 20 s apart. Each names the roles that still run 0.5.0. */
function statesAfter(...observations: [older: string, upgrade?: GateFacts['upgrade']][]): string[] {
  const gate = new JobGate('0.6.0');
  return observations.map(([older, upgrade], i) => {
    const processes = [
      { roles: ['worker'], version: '0.6.0' },
      { roles: older.split(' '), version: '0.5.0' },
    ];
    gate.observe({ processes, upgrade }, i * 20_000);
    return gate.state;
  });
}

const FORWARD = { to: '0.6.0-abc', phase: 'upgrading' } as const;

test('jobs wait until the last older master and worker are gone', () => {
  expect(statesAfter(['pangu-master worker', {}], ['worker', FORWARD], ['router', FORWARD])).toEqual(['upgrading', 'upgrading', 'open']);
});

test("they also wait until no task can inherit an older node's container", () => {
  expect(statesAfter(['worker tubo', FORWARD], ['tubo', FORWARD], ['tubo', FORWARD])).toEqual(['upgrading', 'upgrading', 'open']);
});

test('an older host that returns during the upgrade is no rollback', () => {
  expect(statesAfter(['', FORWARD], ['nuwa worker', FORWARD])).toEqual(['open', 'upgrading']);
});

test('a rollback of hosts counts from its start, and ends if it is refused', () => {
  expect(statesAfter([''], ['', { to: 'previous' }], ['', { to: '0.5.0-abc' }], [''])).toEqual([
    'open',
    'rolling-back',
    'rolling-back',
    'open',
  ]);
});

test('an upgrade that turns back is a rollback', () => {
  expect(statesAfter(['worker', FORWARD], ['worker', { ...FORWARD, phase: 'rolling-back' }])).toEqual(['upgrading', 'rolling-back']);
});

test('an upgrade to a later version holds nothing', () => {
  expect(statesAfter([''], ['', { to: '0.7.0-abc' }])).toEqual(['open', 'open']);
});

test('a local cluster is rolled back from its first older Nuwa server on', () => {
  expect(statesAfter(['router'], ['nuwa'], ['nuwa fuxi-master'])).toEqual(['open', 'rolling-back', 'rolling-back']);
});

test('only the jobs of this release go on while a rollback is checked, and none beside an older master', () => {
  const gate = new JobGate('0.6.0');
  const allowed = (): boolean[] => [true, false].map((isOfThisRelease) => gate.allowsActivity({ isOfThisRelease }));
  gate.observe({ processes: [], upgrade: { to: 'previous' } }, 0);
  expect(allowed()).toEqual([true, false]);
  gate.observe({ processes: [{ roles: ['pangu-master'], version: '0.5.0' }], upgrade: { to: 'previous' } }, 0);
  expect(allowed()).toEqual([false, false]);
});
