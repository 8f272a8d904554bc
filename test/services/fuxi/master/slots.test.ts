import { expect, test } from 'vitest';
import { applyPoolEvent, type FullExchange } from '../../../../services/fuxi/core/pool/events.ts';
import { explainJob, forecast } from '../../../../services/fuxi/core/pool/explain.ts';
import { nodeOfRegistration } from '../../../../services/fuxi/core/pool/registration.ts';
import { SLOTS_PASSED_OVER_MAX } from '../../../../services/fuxi/core/pool/slots.ts';
import type { Pool, PoolNode } from '../../../../services/fuxi/core/pool/state.ts';
import { GRACE_MS } from '../../../../services/fuxi/core/pool/take-back.ts';
import { listWaitingRequests } from '../../../../services/fuxi/core/pool/why.ts';
import type { FuxiMaster } from '../../../../services/fuxi/master/master.ts';
import { createExplain } from '../../../../services/fuxi/master/ops/explain.ts';
import { NOBODY } from '../../../../services/kuafu/guard-contract.ts';
import { ask, exchangeOf, grants, poolOf, scheduled } from './pool-builders.ts';

const CRM = 'default/crm';
const ERP = 'default/erp';
const using = (slots: Record<string, number>, more: Partial<FullExchange> = {}, cpu = 1) => ({
  resources: { cpu, memoryMiB: 1, virtual: {}, slots },
  ...more,
});
const granted = (pool: Pool) => Object.fromEntries(Object.entries(grants(scheduled(pool))).map(([name, { length }]) => [name, length]));
const end = (pool: Pool, name: string) => applyPoolEvent(pool, { kind: 'gone', taskMaster: exchangeOf(name) });
const lease = (pool: Pool, container: string, taskWorkflowId: string, quotaGroup = 'default') =>
  applyPoolEvent(pool, { kind: 'leases', changes: [[container, { container, connections: [CRM], taskWorkflowId, quotaGroup }]] });

test('a request that waits for a slot takes no other slot, and blocks nobody', () => {
  const pool = poolOf({ n1: 4, n2: 4 });
  ask(pool, 'first', using({ [CRM]: 2 }, { want: 5, priority: 6 }));
  ask(pool, 'both', using({ [CRM]: 2, [ERP]: 1 }, { jobStartedAtMs: 1 }));
  ask(pool, 'erp', using({ [ERP]: 1 }, { jobStartedAtMs: 2 }));
  ask(pool, 'plain', { want: 9, jobStartedAtMs: 3 });
  expect(granted(pool)).toEqual({ first: 2, erp: 1, plain: 5 });
});

test('a slot stays taken until both the grant and the lease have ended', () => {
  const pool = poolOf({ n1: 4 });
  ask(pool, 'a', using({ [CRM]: 1 }));
  const { id } = grants(scheduled(pool)).a![0]!;
  lease(pool, id, 'a');
  ask(pool, 'b', using({ [CRM]: 1 }));
  expect(explainJob(pool, 'b')).toMatchObject([
    { why: 'needs a slot of the connection crm (1 of 1 in use)', slotHolders: [{ taskWorkflowId: 'a', slots: 1, isGranted: true }] },
  ]);
  end(pool, 'a');
  expect(granted(pool)).toEqual({});
  applyPoolEvent(pool, { kind: 'leases', changes: [[id, undefined]] });
  expect(granted(pool)).toEqual({ b: 1 });
});

test('a TaskMaster that reports late keeps a container with a lease, and loses one whose slot was granted again', () => {
  const pool = poolOf({ n1: 4 }, 2);
  const holding = [1, 2].map((serial) => ({ id: `n1.i1.e1.${serial}`, node: 'n1' }));
  lease(pool, holding[0]!.id, 'late');
  ask(pool, 'new', using({ [CRM]: 2 }, { want: 2 }));
  expect(granted(pool)).toEqual({ new: 1 });
  expect(ask(pool, 'late', using({ [CRM]: 2 }, { want: 2, holding }))).toMatchObject([
    { kind: 'containersLost', signal: { containers: [holding[1]!.id] } },
  ]);
});

test('a request preempts only as many containers as it has slots for, and kills none once they are taken', () => {
  const pool = poolOf({ n1: 4 });
  applyPoolEvent(pool, { kind: 'groups', groups: [['team', { min: { cpu: 4 } }]] });
  ask(pool, 'plain', { want: 4 });
  scheduled(pool);
  ask(pool, 'urgent', using({ [CRM]: 1 }, { want: 4, quotaGroup: 'team' }));
  expect(scheduled(pool)).toMatchObject([{ kind: 'giveBack', signal: { containers: { length: 1 } } }]);
  lease(pool, 'elsewhere', 'other');
  expect(scheduled(pool, GRACE_MS)).toEqual([]);
  expect(pool.keeping.size).toBe(0);
});

/** Two later jobs run at any time, and a new one arrives whenever one ends. @returns how many had ended when the request got its containers */
function endsUntilGranted(request: Partial<FullExchange>, slotsOf: (job: number) => Record<string, number>): number {
  const pool = poolOf({ n1: 4 });
  const submit = (job: number) => ask(pool, `job-${job}`, using(slotsOf(job), { jobStartedAtMs: 1 + job }));
  for (const job of [0, 1]) submit(job);
  const running = Object.keys(granted(pool));
  ask(pool, 'large', request);
  for (let ends = 1; ends < 50; ends++) {
    submit(ends + 1);
    end(pool, running.shift()!);
    running.push(...Object.keys(granted(pool)));
    expect(running).not.toEqual([]);
    if (running.includes('large')) return ends;
  }
  return Number.POSITIVE_INFINITY;
}

test('neither a gang nor a request for two connections starves behind single containers', () => {
  expect(endsUntilGranted(using({ [CRM]: 2 }, { want: 2, gang: true }), () => ({ [CRM]: 2 }))).toBe(SLOTS_PASSED_OVER_MAX + 2);
  expect(endsUntilGranted(using({ [CRM]: 1, [ERP]: 1 }), (job) => ({ [job % 2 ? CRM : ERP]: 1 }))).toBe(SLOTS_PASSED_OVER_MAX + 2);
});

test.each([
  using({ [CRM]: 2 }, { want: 3, gang: true }),
  using({ [CRM]: 2 }, { want: 2, gang: true }, 3),
  using({ [CRM]: 1 }, { avoid: ['n1'] }),
])('a request that cannot start reserves no slots: %j', (request) => {
  expect(endsUntilGranted(request, () => ({ [CRM]: 2 }))).toBe(Number.POSITIVE_INFINITY);
});

test('a gang with more instances than slots can never start', () => {
  const pool = poolOf({ n1: 4 });
  ask(pool, 'gang', using({ [CRM]: 2 }, { want: 3, gang: true }));
  expect(listWaitingRequests(pool)).toMatchObject([{ neverFits: true, why: expect.stringContaining('the connection crm had 2') }]);
});

test('a forecast counts grants and leases', () => {
  const pool = poolOf({ n1: 8 });
  ask(pool, 'a', using({ [CRM]: 4 }));
  scheduled(pool);
  lease(pool, 'stopping', 'b');
  expect(forecast(pool, [exchangeOf('c', using({ [CRM]: 4 }, { want: 4 }))], 0)).toEqual([
    { now: 2, takenBack: 0, why: 'the rest needs a slot of the connection crm (4 of 4 in use)' },
  ]);
});

test('a request gets containers only on nodes of at least its level', () => {
  const pool = poolOf({});
  const register = (more: object) =>
    applyPoolEvent(pool, {
      kind: 'nodeUp',
      node: nodeOfRegistration({ instance: 'n1', attributes: { cpu: 1, memoryMiB: 1, ...more } }, '1') as PoolNode,
    });
  register({});
  ask(pool, 'a', { ...using({ [CRM]: 1 }), labels: { 'feitian.level': '6' } });
  expect(granted(pool)).toEqual({});
  register({ 'label.feitian.level': '5' });
  expect(granted(pool)).toEqual({});
  register({ 'label.feitian.level': '10' });
  expect(granted(pool)).toEqual({ a: 1 });
});

test('a member sees only the holders of their own team', async () => {
  const pool = poolOf({ n1: 4 });
  lease(pool, 'c1', 'ours', 'default/us');
  lease(pool, 'c2', 'theirs', 'default/them');
  ask(pool, 'a', using({ [CRM]: 2 }, { quotaGroup: 'default/us' }));
  const refusal: typeof NOBODY.refusal = (operation, resource) =>
    resource.endsWith('/default/us') ? undefined : NOBODY.refusal(operation, resource);
  const { requests } = await createExplain({ pool } as FuxiMaster, 'test')({ workflowId: 'a' }, { ...NOBODY, refusal });
  expect(requests).toMatchObject([{ slotHolders: [{ taskWorkflowId: 'ours' }] }]);
});
