import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { createBeginRemoval } from '../../../../activities/dayu/begin-removal.ts';
import type { Clock } from '../../../../services/base/clock.ts';
import type { Loop } from '../../../../services/base/loop.ts';
import { NOT_REMOVED, type RolloutDocument } from '../../../../services/dayu/contract.ts';
import { replaceLost } from '../../../../services/dayu/master/background/replace-lost.ts';
import type { MasterContext } from '../../../../services/dayu/master/context.ts';
import { masterHandlers } from '../../../../services/dayu/master/handlers.ts';
import { beginRollout } from '../../../../services/dayu/master/ops/begin-rollout.ts';
import { endRollout } from '../../../../services/dayu/master/ops/end-rollout.ts';
import { place } from '../../../../services/dayu/master/ops/place.ts';
import type { PlannerInput } from '../../../../services/dayu/master-contract.ts';
import { rolloutOf, type TestMaster, withMaster } from './master-under-test.ts';

const NODES = ['node-1', 'node-2'].map((id) => ({ id, rack: 'rack-a' }));
const LONG_MS = 600_000;

let master: TestMaster;
let loop: Loop | undefined;
let application: string;
let runs = 0;

beforeAll(async () => {
  master = await withMaster();
});
afterAll(() => master?.stop());
beforeEach(async () => {
  application = `shop-${++runs}`;
  Object.assign(master, { nodes: NODES, isUpgrading: false });
  master.wiped.clear();
  await master.release(application, '1.0.0', { instances: 1 });
  await rollOut({ gate: { healthyWithinMs: 90_000 } }, { 'node-1': true });
});
afterEach(() => loop?.stop());

/** What a workflow tells the master. `places`: by node, whether it gets the instance or loses it. */
async function rollOut(
  document: object,
  places: Record<string, boolean>,
  { workflowId = `rollout-${runs}`, state = 'done' as 'done' | 'rolledBack' | 'failed', reason = '' } = {},
): Promise<Pick<PlannerInput, 'failedStarts'>> {
  const run = { workflowId, runId: `run-${++runs}` };
  const facts = await beginRollout(master.context, { ...run, rollout: rolloutOf(application, '1.0.0', document) });
  for (const [node, has] of Object.entries(places)) {
    const request = { ...run, application, node, configuration: 0, settled: true, why: `rolled back: ${reason}` };
    if (state === 'rolledBack') await place(master.context, { ...request, version: '1.0.0', instances: { web: 1 }, why: '' });
    await place(master.context, { ...request, ...(has ? { version: '1.0.0', instances: { web: 1 } } : {}) });
  }
  await endRollout(master.context, { ...run, state, reason });
  return facts;
}

type Started = { workflowId: string; document: RolloutDocument };

/** Starts the loop. @returns a function that lets time pass, runs one round, and returns what that round started for the application */
async function watch(more: Partial<MasterContext> = {}): Promise<(ms: number) => Promise<Started[]>> {
  let nowMs = Date.now();
  const started: Started[] = [];
  let wake: (() => void) | undefined;
  const sleep = (_ms: number, signal?: AbortSignal): Promise<void> =>
    new Promise((resolve) => {
      wake = resolve;
      signal?.addEventListener('abort', () => resolve());
    });
  const startRollout = async (workflowId: string, document: RolloutDocument) => void started.push({ workflowId, document });
  const context = { ...master.context, workflows: { ...master.context.workflows, startRollout }, ...more };
  loop = replaceLost(context, { nowMs: () => nowMs, sleep } as Clock);
  const after = async (ms: number): Promise<Started[]> => {
    nowMs += ms;
    const resume = wake!;
    wake = undefined;
    resume();
    await expect.poll(() => wake, { interval: 5 }).toBeDefined();
    return started.splice(0).filter(({ document }) => document.application === application);
  };
  return after;
}

async function loseNode(after: (ms: number) => Promise<Started[]>): Promise<Started[]> {
  await after(0);
  master.nodes = NODES.slice(1);
  expect(await after(0)).toEqual([]);
  return await after(3_000);
}

const failReplacement = ({ workflowId, document }: Started): Promise<unknown> =>
  rollOut(document, { 'node-1': false, 'node-2': false }, { workflowId, state: 'rolledBack', reason: 'wave 1, node-2: StartFailed: boom' });

it('tries again when the replacement of the only instance fails, and prefers other nodes', async () => {
  const after = await watch();
  const [first] = await loseNode(after);
  await failReplacement(first!);
  const [second] = await after(LONG_MS);
  expect(second!.document).toMatchObject({ version: '1.0.0', configuration: 0, gate: { healthyWithinMs: 90_000 } });
  const facts = await rollOut(second!.document, { 'node-2': true }, second);
  expect(facts.failedStarts).toEqual({ 'node-2': 1 });
  expect(await after(LONG_MS)).toEqual([]);
});

it('starts the only instance again when its node leaves the cluster', async () => {
  await place(master.context, {
    workflowId: 'shrink',
    runId: 'shrink',
    application,
    node: 'node-1',
    configuration: 0,
    settled: true,
    why: '',
  });
  expect(await (await watch())(0)).toHaveLength(1);
});

it('starts the instances of a node that has lost its disk', async () => {
  const after = await watch();
  expect(await after(0)).toEqual([]);
  master.wiped.add('node-1');
  expect(await after(0)).toHaveLength(1);
});

it('counts no node as lost during an upgrade', async () => {
  const after = await watch();
  master.isUpgrading = true;
  expect([...(await loseNode(after)), ...(await after(LONG_MS))]).toEqual([]);
  master.isUpgrading = false;
  expect(await after(0)).toEqual([]);
  expect(await after(3_000)).toHaveLength(1);
});

it('gives the nodes of a starting cluster time to register', async () => {
  master.nodes = [];
  const after = await watch();
  expect([...(await after(0)), ...(await after(20_000))]).toEqual([]);
  expect(await after(10_000)).toHaveLength(1);
});

it('starts nothing in a restored cluster until a person has started the service', async () => {
  const after = await watch({ restoredAtMs: Date.now() + 1 });
  master.wiped.add('node-1');
  expect(await loseNode(after)).toEqual([]);
  await rollOut({}, { 'node-1': true });
  expect(await after(LONG_MS)).toHaveLength(1);
});

it('does not start a service again that was removed while it ran nowhere', async () => {
  const after = await watch();
  await failReplacement((await loseNode(after))[0]!);
  const removal = { workflowId: 'remove', runId: 'remove', removal: { application, user: 'ann' } };
  await createBeginRemoval({ dayuMaster: masterHandlers(master.context) as never })(removal);
  expect(await after(LONG_MS)).toEqual([]);
});

it('does not start a service again whose removal could not reach a lost node', async () => {
  await rollOut({}, {}, { state: 'failed', reason: `${NOT_REMOVED}node-1: NodeLost` });
  expect(await loseNode(await watch())).toEqual([]);
});

it('refuses a replacement that a stop has overtaken', async () => {
  const [decided] = await loseNode(await watch());
  await rollOut({ stop: true }, {});
  await expect(rollOut(decided!.document, {}, decided)).rejects.toMatchObject({ message: expect.stringContaining('has changed since') });
});
