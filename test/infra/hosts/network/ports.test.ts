import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { candidatePorts } from '../../../../activities/keepers/router-ports.ts';
import type { Host } from '../../../../infra/directory/host-file.ts';
import { FOR_HOSTS, FOR_USERS, type OpenPorts } from '../../../../infra/hosts/network/ports.ts';
import { endpointsEnv } from '../../../../infra/roles/host-endpoints.ts';
import { freePort } from '../../../../infra/setup/ports.ts';
import { bindPort } from '../../../../services/base/bind-port.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { builtInLaunchOf } from '../../../../services/dayu/agent/built-in.ts';
import { choosePorts } from '../../../../services/dayu/agent/ports.ts';
import { ROUTER_PORTS as GUEST_PORTS } from '../../../../services/ecs/core/service.ts';
import { Listeners } from '../../../../services/ecs/keeper/listeners.ts';
import { PORTS } from '../../../../services/hosts/contract.ts';
import { serve } from '../../../../services/kuafu/server.ts';
import { ROUTER_PORTS as DATABASE_PORTS } from '../../../../services/rds/core/service.ts';
import type { RoleConfig } from '../../../../services/roles/config-contract.ts';
import { SERVICE_PORTS } from '../../../../services/sandbox/contract.ts';
import { serveHttp } from '../../../../services/shennong/http.ts';

const isOpen = ({ tcp }: OpenPorts, port: number): boolean => tcp.some(({ first, count }) => first <= port && port < first + count);
const portOf = ({ address }: { address: string }): number => Number(address.split(':').at(-1));

afterEach(() => void vi.unstubAllEnvs());

it("the RPC and metrics servers of a host's roles and keepers listen at ports that the rules open", async () => {
  const ofRole = endpointsEnv({ member: { address: '127.0.0.1' } } as Host, ['tubo']);
  const { environment } = builtInLaunchOf({} as RoleConfig, ofRole);
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
  const rpc = await serve({ address: 'tcp://127.0.0.1:0', implementations: [], guard: 'none', log: silentLogger });
  const metrics = await serveHttp('127.0.0.1:0', {}, silentLogger);
  await Promise.all([rpc.close(), metrics.close()]);
  expect([rpc, metrics].map(portOf).filter((port) => !isOpen(FOR_USERS, port))).toEqual([]);
});

it('users get the ports of databases and guests, and only hosts those of instances', async () => {
  const routed = [GUEST_PORTS, DATABASE_PORTS].flatMap(({ first }) => [...candidatePorts('0', { first, step: 1 })]);
  expect(routed.filter((port) => !isOpen(FOR_USERS, port))).toEqual([]);
  expect(Object.values(PORTS).filter((port) => !isOpen(FOR_HOSTS, port))).toEqual([]);
  for (const port of [PORTS.postgres, PORTS.temporal, ...Object.values(await choosePorts({ http: 0, patroni: 0 }, true))])
    expect([isOpen(FOR_HOSTS, port), isOpen(FOR_USERS, port)]).toEqual([true, false]);
});

it("a guest's keeper listens for routers at a port that only hosts reach", async () => {
  const listeners = new Listeners('127.0.0.1', SERVICE_PORTS);
  await listeners.set(new Map([['ssh', async () => {}]]));
  const listener = listeners.get('ssh')!;
  await listeners.set(new Map());
  expect([isOpen(FOR_HOSTS, portOf(listener)), isOpen(FOR_USERS, listener.port)]).toEqual([true, false]);
});

it('a range is used up to its last free port, and never left', async () => {
  const range = { first: await freePort(), count: 3 };
  const servers: Server[] = [];
  const bind = (): Promise<void> => bindPort(servers[servers.push(createServer()) - 1]!, { host: '127.0.0.1', port: 0 }, range);
  try {
    await Promise.all([bind(), bind(), bind()]);
    await expect(bind()).rejects.toThrow(`all ports from ${range.first} to ${range.first + 2} are in use`);
  } finally {
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
  }
});
