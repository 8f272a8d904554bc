import { hostname } from 'node:os';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { routerForOts } from '../../../infra/cli/cluster/cluster-file.ts';
import { clientAddresses } from '../../../infra/roles/registered-processes.ts';
import { silentLogger } from '../../../services/base/log.ts';
import type { RoleConfig } from '../../../services/roles/config-contract.ts';
import { frontendIn } from '../../../services/router/core/table-frontends.ts';
import { routeServices } from '../../../services/router/server.ts';
import { ask, sendRaw } from './ask.ts';
import { startInstance, type TestInstance } from './instance.ts';
import { Registry } from './registry.ts';

let registry: Registry;
let router: Awaited<ReturnType<typeof routeServices>>;
const open: TestInstance[] = [];

beforeEach(async () => {
  registry = new Registry();
  router = await routeServices(registry, { log: silentLogger, waitMs: 300 });
});
afterEach(async () => {
  for (const instance of open.splice(0)) await instance.close();
  await router.stop();
});

/** What a process with the role `ots` registers. */
const attributesOf = (endpoint: object, host = hostname()) => ({ host, ...clientAddresses(['ots'], [{ endpoint } as RoleConfig]) });

async function addFront(name: string): Promise<TestInstance> {
  const front = await startInstance(name, (_request, response) => response.end(name));
  open.push(front);
  const info = { address: 'tcp://127.0.0.1:1', pid: front.port, attributes: attributesOf({ listen: `127.0.0.1:${front.port}` }) };
  await registry.set(`/services/metrics/${name}`, JSON.stringify(info));
  return front;
}

const call = (host = 'router.example') =>
  ask(router.http, { host, method: 'POST', headers: { 'x-amz-target': 'DynamoDB_20120810.GetItem' }, body: '{}' });
const answersOf = async (): Promise<string[]> => [(await call()).text, (await call()).text].sort();

test('calls of DynamoDB go to all frontends, and past one that has died', async () => {
  const first = await addFront('a');
  await addFront('b');
  await expect.poll(answersOf).toEqual(['a', 'b']);
  await first.close();
  await expect.poll(answersOf).toEqual(['b', 'b']);
  for (const name of ['a', 'b']) registry.delete(`/services/metrics/${name}`);
  await expect.poll(call).toMatchObject({ status: 503, text: 'No instance of tables (ots) can answer now. To see why: feitian status\n' });
});

test('a service keeps all requests to its name, and other requests reach no frontend', async () => {
  await addFront('a');
  const own = await startInstance('own', (_request, response) => response.end('own'));
  open.push(own);
  registry.register('ots', 'web', 'node-1', own.port);
  await expect.poll(async () => (await call('ots.localhost')).text).toBe('own');
  expect((await ask(router.http, { host: 'router.example' })).status).toBe(404);
  expect(await sendRaw(router.http, 'GET / HTTP/1.0\r\n\r\n')).toMatch(/^HTTP\/1.1 404/);
});

test('frontends that the router cannot reach are left out', () => {
  const hostOf = (endpoint: object, host: string) => frontendIn(attributesOf(endpoint, host), 1, 'm1')?.host;
  expect(hostOf({ listen: '10.77.0.2:8001' }, 'm2')).toBe('10.77.0.2');
  expect(hostOf({ listen: '127.0.0.1:8001' }, 'm1')).toBe('127.0.0.1');
  expect(hostOf({ listen: '127.0.0.1:8001' }, 'm2')).toBeUndefined();
  expect(hostOf({ listen: '10.77.0.2:8001', tls: {} }, 'm2')).toBeUndefined();
});

test('cluster.json names a router for tables only if there are several frontends, and it reaches all of them', () => {
  const at = (role: string, host: string, address: string, hasTls = false) => ({
    roles: [role],
    host,
    sinceMs: 0,
    addresses: { [role]: { address, hasTls } },
  });
  const known = [at('router', 'm1', '10.77.0.1:8000'), at('router', 'm2', '10.77.0.2:8000'), at('ots', 'm1', '10.77.0.1:8001')];
  expect(routerForOts(known)).toBeUndefined();
  expect(routerForOts([...known, at('ots', 'm2', '10.77.0.2:8001')])?.address).toBe('10.77.0.1:8000');
  expect(routerForOts([...known, at('ots', 'm2', '127.0.0.1:8001')])?.address).toBe('10.77.0.2:8000');
  expect(routerForOts([...known, at('ots', 'm2', '10.77.0.2:8001', true)])).toBeUndefined();
});
