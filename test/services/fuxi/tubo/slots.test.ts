/** No FuxiMaster takes part here, so only the nodes' leases keep the limits. */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import type { BatchRequest } from '../../../../services/fuxi/batch-contract.ts';
import { storedLeases } from '../../../../services/fuxi/slots-contract.ts';
import { SlotLease } from '../../../../services/fuxi/tubo/slot-lease.ts';
import { joinCluster } from '../../../../services/nuwa/client.ts';
import { startCountingServer } from '../../../helpers/counting-server.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';

let node: NodeUnderTest;
let member: Awaited<ReturnType<typeof joinCluster>>;
beforeAll(async () => {
  node = await startNodeUnderTest();
  member = await joinCluster({ cluster: node.pangu.cluster, nuwa: [node.cluster.nuwaAddress], creator: 'test' });
});
afterAll(async () => {
  await member?.leave();
  await node?.stop();
});

const leases = async () => (await member.nuwa.list(storedLeases.path)).children;

async function requestOf(command: string[]): Promise<BatchRequest> {
  const request = (await node.job()).request({ task: 't', container: newId(), program: { command } });
  return { ...request, resources: { ...request.resources, slots: { 'default/crm': 1 } } };
}

async function start(command: string[], more: Partial<BatchRequest> = {}) {
  const abort = new AbortController();
  const batch = { abort, beats: 0 };
  const result = node.tubo.runBatch(
    { ...(await requestOf(command)), ...more },
    { signal: abort.signal, heartbeat: () => void batch.beats++ },
  );
  return Object.assign(batch, { result });
}

test('a stopped program keeps its slot during its grace period, and a waiting batch can be cancelled', async () => {
  const server = await startCountingServer();
  const first = await start(server.command, { graceMs: 1_000 });
  await expect.poll(server.open).toBe(1);
  const [cancelled, next] = [await start(server.command), await start(server.command)];
  await expect.poll(() => next.beats).toBeGreaterThan(0);
  cancelled.abort.abort();
  expect((await cancelled.result).results).toEqual([]);
  first.abort.abort();
  await expect.poll(server.total).toBe(2);
  server.dismiss();
  okay(await next.result);
  expect(server.peak()).toBe(1);
  await expect.poll(leases).toEqual([]);
});

test('a program is killed without grace when its lease is gone', async () => {
  const server = await startCountingServer();
  const { result } = await start(server.command, { graceMs: 600_000 });
  await expect.poll(server.open).toBe(1);
  await member.nuwa.delete((await leases())[0]!.path);
  expect(failureOf(await result)).toMatchObject({ code: 'NodeLost', message: expect.stringContaining('lease') });
  await expect.poll(server.open).toBe(0);
}, 25_000);

test('a lease lasts while it is renewed, and is given up before Nuwa lets it expire', async () => {
  const clock = new ManualClock();
  let [isCutOff, renewedAtMs, lostAtMs] = [false, 0, 0];
  const set = vi.spyOn(member.nuwa, 'set').mockImplementation(async () => {
    if (isCutOff) await new Promise(() => {});
    renewedAtMs = clock.nowMs();
    return { version: 0, revision: 0 };
  });
  onTestFinished(() => set.mockRestore());
  const lease = new SlotLease(await requestOf(['true']), {
    nuwa: member.nuwa,
    log: silentLogger,
    clock,
    onLost: () => (lostAtMs = clock.nowMs()),
  });
  onTestFinished(() => lease.release());
  await lease.acquire(new AbortController().signal);
  for (let second = 1; second <= 200; second++) {
    isCutOff = second > 100;
    clock.advance(1_000);
    await new Promise(setImmediate);
  }
  expect(lostAtMs).toBeGreaterThan(120_000);
  expect(lostAtMs).toBeLessThan(renewedAtMs + (await leases())[0]!.ttlMs!);
});
