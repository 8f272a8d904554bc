import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { bytes } from '../core/tree/script.ts';
import { Harness } from '../harness.ts';
import { ProcessGroup } from './process-group.ts';

/** Servers rest after 1.5 s without a change. Nothing tells when they do. */
const QUIET_MS = 2_500;
let harness: Harness;
beforeEach(() => {
  harness = new Harness();
});
afterEach(() => harness.close());

test('a quiet group ends a session at its time, and replaces a leader that hangs', async () => {
  const group = await ProcessGroup.start(harness, 3);
  const leader = await group.leader();
  const nuwa = await harness.client(group.addresses);
  const states: string[] = [];
  nuwa.session.onState((state) => states.push(state));
  const rpc = group.rpc(leader);
  const openedMs = performance.now();
  await rpc.openSession({ session: 'silent', ttlMs: 6_000, creator: 'test' });
  const made = await rpc.create({ session: 'silent', request: 1, settled: 0, path: '/own', value: bytes(''), ephemeral: true });
  await nuwa.watchOnce('/own', { afterRevision: made.revision });
  expect(performance.now() - openedMs).toBeGreaterThan(6_000);
  expect(performance.now() - openedMs).toBeLessThan(9_000);

  await delay(QUIET_MS);
  group.signal(leader, 'SIGSTOP');
  expect(await group.leader(group.ids.filter((id) => id !== leader))).not.toBe(leader);
  await nuwa.create('/after', bytes(''));
  group.signal(leader, 'SIGCONT');
  expect(states).not.toContain('expired');
});

test('an idle watcher leaves a server that hangs within seconds', async () => {
  const group = await ProcessGroup.start(harness, 3);
  const watcher = await harness.client(group.addresses);
  // It is at one of them.
  for (const [i, id] of group.ids.entries()) {
    const writer = await harness.client(group.addresses.filter((_, other) => other !== i));
    const { revision } = await writer.create(`/${id}`, bytes(''));
    const told = watcher.watchOnce(`/${id}`, { afterRevision: revision });
    await delay(QUIET_MS);
    group.signal(id, 'SIGSTOP');
    const frozenMs = performance.now();
    await writer.set(`/${id}`, bytes('new'));
    await told;
    expect(performance.now() - frozenMs).toBeLessThan(4_500);
    group.signal(id, 'SIGCONT');
    await group.whole();
  }
});
