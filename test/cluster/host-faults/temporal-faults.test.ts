/** Three Temporal servers on hosts of the test's own, with nothing else of a cluster. It prints how long each recovery takes. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { compiledTestProgram } from '../../../infra/bin/compile.mjs';
import type { Host } from '../../../infra/directory/host-file.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { lazyClient } from '../../../infra/temporal/connect.ts';
import { checkFrontend } from '../../../infra/temporal-server/health.ts';
import { createTemporalSecrets, temporalClientConfig, temporalEnv } from '../../../infra/temporal-server/on-host.ts';
import { newId } from '../../../services/base/ids.ts';
import { PORTS } from '../../../services/hosts/contract.ts';
import { eventually } from '../../helpers/eventually.ts';
import { isIsolated, untilIsolated } from '../../helpers/host-faults.ts';
import { canCreateHosts, TestHosts } from '../../helpers/hosts.ts';
import type { TestPostgres } from '../../helpers/postgres.ts';
import { withTemporalPostgres } from '../../helpers/real-temporal.ts';
import { lacks } from '../../helpers/requirements.ts';
import type { TestHost } from '../../helpers/test-host.ts';

const RECOVERY_MS_MAX = 60_000;
const FAILOVER_MS = 30_000;
/** Each has its own shard and task queue, so that together they need every server of a ring. */
const PROBES = 12;

describe.skipIf(lacks('network namespaces', canCreateHosts()))('Temporal answers again within a minute', { timeout: 240_000 }, () => {
  let hosts: TestHosts;
  let postgres: TestPostgres;
  const clients = new Map<TestHost, Client>();
  const acknowledged: string[] = [];
  const sockets = new Set<Socket>();
  let isPostgresFrozen = false;
  /** Stands in for the balancers. */
  const relay = createServer({ noDelay: true }, (caller) => {
    const callee = connect({ port: Number(new URL(postgres.url).port), host: '127.0.0.1', noDelay: true });
    for (const [from, to] of [[caller, callee] as const, [callee, caller] as const]) {
      sockets.add(from.on('error', () => {}));
      from.on('data', (bytes) => isPostgresFrozen || to.write(bytes)).on('close', () => sockets.delete(to.destroy()));
    }
  });
  const cutConnections = (): void => {
    for (const socket of sockets) socket.destroy();
  };

  const hostOf = ({ address }: TestHost): Host => ({ layout: clusterLayoutOf(hosts.dir), variables: {}, member: { address } }) as Host;
  const configOf = (host: TestHost) => ({ ...temporalClientConfig(hostOf(host)), address: `${host.address}:${PORTS.temporal}` });

  async function boot(host: TestHost): Promise<void> {
    await host.powerOn();
    const { child } = host.spawn([process.execPath, host.program, 'run', 'temporal', '--insecure', '--data', host.dir], {
      ...temporalEnv(hostOf(host)),
      FEITIAN_LOG_LEVEL: 'info',
      FEITIAN_DATABASE_URL: `postgres://feitian@${hosts.address}:${(relay.address() as AddressInfo).port}/postgres`,
    });
    child.stdout.on('data', (text: string) => {
      for (const line of text.split('\n')) if (line.includes('"msg":"temporal.')) console.log(host.name, line);
    });
    child.stderr.on('data', console.log);
    await clients.get(host)?.connection.close();
    clients.set(host, await lazyClient(configOf(host)));
  }

  /** Runs a workflow that needs a timer, a task queue and three writes. */
  const probe = (client: Client): Promise<void> =>
    client.withDeadline(Date.now() + 6_000, async () => {
      const [name, namespace] = [newId('probe'), 'default'];
      await client.workflow.start('probe', { workflowId: name, taskQueue: name, startDelay: 1 });
      const { taskToken } = await client.workflowService.pollWorkflowTaskQueue({ namespace, taskQueue: { name } });
      const commands = [{ commandType: 4, completeWorkflowExecutionCommandAttributes: {} }];
      await client.workflowService.respondWorkflowTaskCompleted({ namespace, taskToken, commands });
      acknowledged.push(name);
    });

  async function recovers(what: string, alive: TestHost[], withinMs = RECOVERY_MS_MAX): Promise<void> {
    const startedMs = performance.now();
    const check = async (): Promise<void> => {
      for (const { address, tls } of alive.map(configOf)) expect((await checkFrontend(address, tls)).ring).toHaveLength(alive.length);
      await Promise.all(Array.from({ length: PROBES }, (_, i) => probe(clients.get(alive[i % alive.length]!)!)));
    };
    await eventually(check, withinMs, 500);
    console.log(`${what}: ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`);
  }

  const without = (victim: TestHost): TestHost[] => hosts.all.filter((host) => host !== victim);

  beforeAll(async () => {
    [hosts, postgres] = await Promise.all([TestHosts.create(3), withTemporalPostgres()]);
    await new Promise<void>((resolve) => relay.listen(0, hosts.address, resolve));
    await createTemporalSecrets(clusterLayoutOf(hosts.dir));
    await Promise.all(hosts.all.map(boot));
    await recovers('first start', hosts.all, 120_000);
  }, 180_000);

  afterAll(async () => {
    await Promise.all([...clients.values()].map(({ connection }) => connection.close()));
    relay.close();
    cutConnections();
    await Promise.all([hosts?.remove(), postgres?.stop()]);
  });

  it.each([
    ['kill', boot, 0],
    ['freeze', (host: TestHost) => host.thaw(), 1],
    ['cut', (host: TestHost) => host.heal(), 2],
  ] as const)('after a %s of a host under load, and after its return', async (fault, repair, index) => {
    const victim = hosts.all[index]!;
    await Promise.any(Array.from({ length: 3 * PROBES }, () => probe(clients.get(victim)!)));
    await victim[fault]();
    await recovers(fault, without(victim));
    // A server that is cut off needs this long to give up all the others.
    if (fault === 'cut') await delay(FAILOVER_MS);
    await repair(victim);
    await recovers(`return from ${fault}`, hosts.all);
  });

  it('after one of two hosts that are cut from each other has isolated itself, and after its return', { timeout: 400_000 }, async () => {
    const program = await compiledTestProgram(new URL('./links-agent.ts', import.meta.url));
    const control = JSON.stringify(hosts.all.map(({ name, address }) => ({ name, address })));
    for (const host of hosts.all)
      host.spawn([process.execPath, program, host.name, control, hosts.address]).child.stdout.on('data', console.log);
    const [first, second] = hosts.all as [TestHost, TestHost];
    const heal = await hosts.partition(first, [second]);
    expect(await untilIsolated(hosts.all)).toBe(second);
    await recovers('isolation', without(second));
    expect(await Promise.all(hosts.all.map(isIsolated))).toEqual([false, true, false]);
    await heal();
    await eventually(async () => expect(await isIsolated(second)).toBe(false), RECOVERY_MS_MAX, 1_000);
    await recovers('return from isolation', hosts.all);
    for (const host of hosts.all) await host.shell('kill $(pgrep -f "[l]inks-agent")');
  });

  it('after the loss of the host that also has the primary of Postgres', async () => {
    const victim = hosts.all[0]!;
    isPostgresFrozen = true;
    await victim.kill();
    await delay(FAILOVER_MS);
    cutConnections();
    isPostgresFrozen = false;
    await recovers('end of a failover', without(victim), RECOVERY_MS_MAX - FAILOVER_MS);
    await boot(victim);
    await recovers('return from a failover', hosts.all);
  });

  it('when a server hangs while its role runs', async () => {
    const victim = hosts.all[1]!;
    await victim.shell('kill -STOP $(pgrep -x temporal-server)');
    await recovers('wedged', without(victim));
    await recovers('restart of the wedged server', hosts.all);
  });

  it('after a power failure of all, from which Postgres returns last', async () => {
    await Promise.all([postgres.kill(), ...hosts.all.map((host) => host.kill())]);
    await Promise.all(hosts.all.map(boot));
    await once(relay, 'connection');
    await postgres.start();
    await recovers('power failure', hosts.all);
  });

  it('and lists every workflow whose end it has acknowledged', async () => {
    await eventually(async () => {
      const missing = new Set(acknowledged);
      for await (const { workflowId } of clients.get(hosts.all[0]!)!.workflow.list({ query: "ExecutionStatus = 'Completed'" }))
        missing.delete(workflowId);
      expect([...missing]).toEqual([]);
    });
  });
});
