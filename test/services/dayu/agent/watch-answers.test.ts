import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import type { RoleInstance } from '../../../../services/dayu/agent/instance.ts';
import { watchResponses } from '../../../../services/dayu/agent/watch-answers.ts';
import { ANSWERS_WANTED_PATH, ROUTERS_PATH } from '../../../../services/dayu/answers-contract.ts';
import { joinCluster } from '../../../../services/nuwa/client.ts';
import type { NuwaClient } from '../../../../services/nuwa/contract.ts';
import { reportResponses } from '../../../../services/router/background/report-responses.ts';
import type { RecentResponses } from '../../../../services/router/core/recent-responses.ts';
import { Harness } from '../../nuwa/harness.ts';

const WEB = {
  role: 'web',
  descriptor: { ports: { http: 0 }, health: {} },
  toInstance: () => ({ application: 'shop', node: 'n1', role: 'web', pid: 7, ports: { http: 80 } }),
} as unknown as RoleInstance;
const FAILING = { role: 'web', host: 'n1', port: 80, pid: 7, cameAgoMs: 0, leftAgoMs: 0, requests: 50, errors: 50, medianMs: 1 };
const WORSE = [{ failure: expect.stringContaining('it answers worse: 50 of 50') }];

let harness: Harness;
let address: string;
let member: Awaited<ReturnType<typeof joinCluster>>;
let over: AbortController;

beforeEach(async () => {
  harness = new Harness();
  ({ address } = await harness.server());
  member = await joinCluster({ cluster: 'test', nuwa: [address], creator: 'agent', ttlMs: 1_500 });
  over = new AbortController();
});
afterEach(async () => {
  over.abort();
  await member.leave();
  await harness.close();
});

async function startRouter(report: object[]): Promise<void> {
  const responses = { of: () => report } as unknown as RecentResponses;
  await reportResponses(await harness.client(address), { responses, signal: over.signal, log: silentLogger });
}

async function expire({ session }: NuwaClient): Promise<void> {
  await harness.rpc(address).closeSession({ session: session.id });
  await expect.poll(() => session.state).toBe('expired');
}

const gate = (more: { baked?: AbortSignal; reportsWithinMs?: number } = {}, nuwa: Parameters<typeof watchResponses>[0] = member.nuwa) =>
  watchResponses(nuwa, [WEB], { rolloutMs: 0, baked: AbortSignal.abort(), signal: over.signal, ...more });

test('answers are judged after the session of the agent has expired', async () => {
  await startRouter([FAILING]);
  await expire(member.nuwa);
  expect(await gate()).toMatchObject(WORSE);
});

test('answers are judged if the session expires during the bake time', async () => {
  const verdicts = gate({ baked: over.signal });
  await expect.poll(() => member.nuwa.get(`${ANSWERS_WANTED_PATH}/shop.n1`)).toBeDefined();
  await expire(member.nuwa);
  await startRouter([FAILING]);
  expect(await verdicts).toMatchObject(WORSE);
});

test('a service without requests passes, and the verdict says so', async () => {
  await startRouter([]);
  expect(await gate()).toEqual([{ role: 'web', text: 'answers not judged: 0 of 20 requests came' }]);
});

test('the gate fails if a router does not report', async () => {
  await member.nuwa.present(`${ROUTERS_PATH}/router-1`, new Uint8Array());
  expect(await gate({ reportsWithinMs: 0 })).toMatchObject([{ failure: 'its answers could not be judged: no report came from router-1' }]);
});

test('the gate fails if Nuwa stays unavailable, but not for a single error', async () => {
  const failing = (times: number): Parameters<typeof watchResponses>[0] => ({
    present: (path, value) => member.nuwa.present(path, value),
    list: (path) => (times-- > 0 ? Promise.reject(new Error('no leader')) : member.nuwa.list(path)),
  });
  expect(await gate({ reportsWithinMs: 0 }, failing(1_000))).toMatchObject([{ failure: 'its answers could not be judged: no leader' }]);
  expect((await gate({}, failing(1)))[0]).not.toHaveProperty('failure');
});
