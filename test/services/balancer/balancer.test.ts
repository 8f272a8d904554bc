import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Balancer } from '../../../services/balancer/balancer.ts';
import { acceptsCheck } from '../../../services/balancer/checks/accepts.ts';
import type { Health, Policy } from '../../../services/balancer/contract.ts';
import { TICK_MS } from '../../../services/balancer/core/servers.ts';
import { inOrderOfPreference } from '../../../services/balancer/preference.ts';
import { listenAt } from '../../../services/base/listen-at.ts';
import { silentLogger } from '../../../services/base/log.ts';

const HOSTS = ['127.0.0.2', '127.0.0.3', '127.0.0.4'] as const;
const [A, B, C] = HOSTS;
const UP: Health = { kind: 'up' };
const STANDBY: Health = { kind: 'standby' };
const CLOSED: Health = { kind: 'closed', reason: 'stopping' };
const portOf = (address: string): number => Number(address.split(':')[1]);

/** A balancer before servers that answer each byte with their address. One whose health is undefined leaves its checks unanswered. */
async function setUp(policy: Policy, health: (Health | undefined)[]) {
  const servers = HOSTS.map((host) => createServer((socket) => socket.on('error', () => {}).on('data', () => socket.write(host))));
  let port = 0;
  for (const [i, server] of servers.entries()) port = portOf(await listenAt(server, `${HOSTS[i]}:${port}`));
  const checks: string[] = [];
  const createCheck = (host: string) => ({
    async run(): Promise<Health> {
      checks.push(host);
      return health[HOSTS.indexOf(host as never)] ?? new Promise(() => {});
    },
  });
  const balancer = new Balancer({ port, policy, createCheck, log: silentLogger });
  balancer.setHosts(HOSTS);
  const localPort = portOf(await listenAt(balancer.listener, '127.0.0.1:0'));
  onTestFinished(() => {
    for (const each of [balancer, ...servers]) each.close();
  });
  const open = async (): Promise<Socket> => {
    const socket = connect(localPort, '127.0.0.1').on('error', () => {});
    await once(balancer.listener, 'connection');
    return socket;
  };
  return { balancer, servers, health, checks, open };
}

/** @returns the address of the server that answers, or `cut` */
const ask = (socket: Socket): Promise<string> =>
  new Promise((resolve) => {
    if (socket.destroyed) resolve('cut');
    socket.once('data', (data) => resolve(String(data))).once('close', () => resolve('cut'));
    socket.write('?');
  });

const pass = (ticks: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ticks * TICK_MS);

describe.runIf(process.platform === 'linux')('a balancer', () => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
  afterEach(() => void vi.useRealTimers());

  test('first sends new connections past a silent server, later cuts its open ones, and comes back to it', async () => {
    const { health, open } = await setUp('any', [UP, UP, UP]);
    const first = await open();
    expect(await ask(first)).toBe(A);
    health[0] = undefined;
    await pass(6);
    const second = await open();
    expect([await ask(first), await ask(second)]).toEqual([A, B]);
    await pass(7);
    expect(await ask(first)).toBe('cut');
    health[0] = UP;
    await pass(11);
    expect([await ask(second), await ask(await open())]).toEqual([B, A]);
  });

  test.each(['any', 'primary'] as const)('keeps a busy server for 30 s if there is no better one (%s)', async (policy) => {
    const { health, open } = await setUp(policy, [UP, UP, CLOSED]);
    const first = await open();
    await ask(first);
    health.fill(undefined);
    await pass(28);
    expect(await ask(first)).toBe(A);
    await pass(5);
    expect(await ask(first)).toBe('cut');
  });

  test('lets a server that is stopping or no longer listed finish, and fails no new connection', async () => {
    const { balancer, servers, open } = await setUp('any', [UP, UP, UP]);
    const first = await open();
    await ask(first);
    servers[0]!.close();
    expect(await ask(await open())).toBe(B);
    balancer.setHosts([C]);
    await pass(40);
    expect([await ask(first), await ask(await open())]).toEqual([A, C]);
  });

  test('takes the later of two primaries, and cuts the other', async () => {
    const { health, open } = await setUp('primary', [{ kind: 'up', timeline: 1 }, { kind: 'up', timeline: 2 }, STANDBY]);
    const first = await open();
    health[1] = UP; // too busy to tell its timeline
    await pass(4);
    expect(await ask(first)).toBe(B);
    health[2] = { kind: 'up', timeline: 3 };
    await pass(2);
    expect([await ask(first), await ask(await open())]).toEqual(['cut', C]);
  });

  test('holds a connection and its data for 10 s while there is no primary', async () => {
    const { health, open } = await setUp('primary', [STANDBY, STANDBY, undefined]);
    const early = ask(await open());
    await pass(5);
    const late = ask(await open());
    await pass(6);
    health[1] = UP;
    await pass(1);
    expect([await early, await late]).toEqual(['cut', B]);
  });

  test('checks no server before it has a client, and spare servers rarely', async () => {
    const { checks, open } = await setUp('any', [UP, UP, UP]);
    await pass(60);
    expect(checks).toEqual([]);
    await ask(await open());
    await pass(59);
    expect(HOSTS.map((host) => checks.filter((each) => each === host).length)).toEqual([30, 2, 2]);
  });

  test.each(['any', 'primary'] as const)('finds the one healthy server within 15 s of any series of faults (%s)', async (policy) => {
    const server = fc.nat(2);
    const faults = fc.array(fc.tuple(server, fc.constantFrom(UP, CLOSED, STANDBY, undefined), fc.nat(12)), { maxLength: 6 });
    const { health, open, balancer } = await setUp(policy, [UP, UP, UP]);
    const property = fc.asyncProperty(faults, server, fc.constantFrom(CLOSED, undefined), async (steps, healthy, others) => {
      const sockets = [];
      for (const [index, state, ticks] of steps) {
        health[index] = state;
        sockets.push(await open());
        await pass(ticks);
        if (policy === 'primary') expect(balancer.status.connections.filter(([, count]) => count > 0).length).toBeLessThan(2);
      }
      health.fill(others)[healthy] = UP;
      sockets.push(await open());
      await pass(15);
      sockets.push(await open());
      expect(await ask(sockets.at(-1)!)).toBe(HOSTS[healthy]);
      for (const socket of sockets) socket.destroy();
    });
    await fc.assert(property, { numRuns: 20 });
  });
});

test('the check of a port tells a running process from a frozen and a dead one', async () => {
  const program = `const s = http.createServer().listen(0, '127.0.0.1', () => console.log(String(s.address().port)))`;
  const child = spawn(process.execPath, ['-e', program]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const check = acceptsCheck('127.0.0.1', Number(String(await once(child.stdout, 'data'))));
  expect(await check.run(new AbortController().signal)).toEqual(UP);
  child.kill('SIGSTOP');
  await expect(check.run(AbortSignal.timeout(200))).rejects.toMatchObject({ name: 'AbortError' });
  child.kill('SIGKILL');
  await once(child, 'exit');
  await expect(check.run(new AbortController().signal)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

test('a control host prefers itself, and the other hosts spread evenly', () => {
  expect(HOSTS.map((own) => inOrderOfPreference(HOSTS, own)[0])).toEqual(HOSTS);
  const chosen = Array.from({ length: 900 }, (_, i) => inOrderOfPreference(HOSTS, `10.0.${i >> 8}.${i % 256}`)[0]);
  for (const host of HOSTS) expect(chosen.filter((each) => each === host).length).toBeGreaterThan(250);
});
