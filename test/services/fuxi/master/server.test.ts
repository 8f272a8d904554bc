import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { queryLimit } from '../../../../services/fuxi/client.ts';
import { FUXI_MASTER_SERVICE, TUBO_SERVICE } from '../../../../services/fuxi/contract.ts';
import { countCores } from '../../../../services/fuxi/count-cores.ts';
import { startFuxiMaster } from '../../../../services/fuxi/master/server.ts';
import {
  type ContainersLostSignal,
  type Exchange,
  fuxiMasterService,
  type GrantSignal,
} from '../../../../services/fuxi/master-contract.ts';
import { storedLeases } from '../../../../services/fuxi/slots-contract.ts';
import type { ServiceClient } from '../../../../services/kuafu/contract.ts';
import { joinCluster } from '../../../../services/nuwa/client.ts';
import type { NuwaClient } from '../../../../services/nuwa/contract.ts';
import { startNuwa } from '../../../../services/nuwa/server.ts';
import type { RunningRole } from '../../../../services/roles/config-contract.ts';
import { MemoryWorkflows } from './memory-workflows.ts';
import { exchangeOf } from './pool-builders.ts';

const CLUSTER = 'test';

describe('FuxiMaster over a real Nuwa', () => {
  const closing: (() => Promise<unknown>)[] = [];
  let workflows: MemoryWorkflows;
  let nuwa: string[];
  let client: NuwaClient;
  let master: ServiceClient<typeof fuxiMasterService>;
  let role: RunningRole;

  beforeEach(async () => {
    const dataDir = await mkdtemp(join(tmpdir(), 'fuxi-master-'));
    closing.push(() => rm(dataDir, { recursive: true }));
    const server = await startNuwa({ cluster: CLUSTER, dataDir, listen: 'tcp://127.0.0.1:0' }, { log: silentLogger });
    closing.push(() => server.stop());
    nuwa = [server.address];
    const member = await joinCluster({ cluster: CLUSTER, nuwa, creator: 'test' });
    closing.push(() => member.leave());
    client = member.nuwa;
    master = member.kuafu.service(fuxiMasterService, `nuwa://${CLUSTER}/${FUXI_MASTER_SERVICE}/`);
    workflows = new MemoryWorkflows([]);
    role = await start();
    closing.push(() => role.stop());
  });

  afterEach(async () => {
    for (const close of closing.splice(0).reverse()) await close();
  });

  const start = (sweepIntervalMs?: number) =>
    startFuxiMaster(
      { cluster: CLUSTER, dataDir: '/nowhere', listen: 'tcp://127.0.0.1:0', nuwa },
      { workflows, log: silentLogger, sweepIntervalMs },
    );

  const restart = async (sweepIntervalMs?: number) => {
    await role.stop();
    role = await start(sweepIntervalMs);
  };

  const registerTubo = (node: string, cpu: number) =>
    client.register(TUBO_SERVICE, node, {
      address: 'tcp://127.0.0.1:1',
      node,
      rack: 'rack-a',
      attributes: { cpu, memoryMiB: 1024, 'virtual.gpu': 1 },
    });

  const exchange = (name: string, overrides: Partial<Exchange>) => master.exchange({ ...exchangeOf(name), ...overrides });

  /** Until what FuxiMaster tells of its nodes is as wanted; Nuwa tells it of changes within milliseconds. */
  const untilNodes = async (wanted: string[]) => {
    for (;;) {
      const { nodes } = await master.nodes({});
      if (JSON.stringify(nodes.map(({ id }) => id)) === JSON.stringify(wanted)) return nodes;
    }
  };

  test("counts the nodes' leases after a restart, and refuses the slots of another team", async () => {
    const resources = { cpu: 1, memoryMiB: 1, slots: { 'team/crm': 1 } };
    const holder = { container: 'c', connections: ['team/crm'], taskWorkflowId: 'old', quotaGroup: 'team' };
    const { path } = await client.create(storedLeases.nodeOf('lease'), Buffer.from(JSON.stringify(holder)));
    await registerTubo('node-1', 2);
    await restart();
    workflows.running.add('a');
    await expect(exchange('b', { resources, quotaGroup: 'team2' })).rejects.toMatchObject({ code: 'PermissionDenied' });
    expect(await exchange('a', { resources, quotaGroup: 'team/part' })).toMatchObject({ held: 0 });
    await client.delete(path);
    await workflows.received<GrantSignal>('a', 'grant');
  });

  test('grants what fits on the registered nodes, by one signal', async () => {
    workflows.running.add('a');
    await Promise.all([registerTubo('node-1', 2), registerTubo('node-2', 1)]);
    await untilNodes(['node-1', 'node-2']);
    expect(await exchange('a', { want: 4 })).toEqual({ epoch: '1', held: 3, waiting: 1 });
    const grant = await workflows.received<GrantSignal>('a', 'grant');
    expect(grant).toMatchObject({ epoch: '1', number: 1 });
    expect(grant.containers.map(({ node }) => node).sort()).toEqual(['node-1', 'node-1', 'node-2']);
    const { nodes, waiting } = await master.nodes({});
    expect(nodes[0]).toEqual({ id: 'node-1', rack: 'rack-a', cpu: 2, memoryMiB: 1024, cpuUsed: 2, memoryMiBUsed: 512, containers: 2 });
    expect(waiting).toEqual([
      expect.objectContaining({ taskWorkflowId: 'a', want: 4, held: 3, why: expect.stringContaining('1st in line') }),
    ]);
  });

  test('tells at once when a node comes or goes', async () => {
    workflows.running.add('a');
    await untilNodes([]);
    await exchange('a', { want: 1, resources: { cpu: 1, memoryMiB: 1, virtual: { gpu: 1 } } });
    const tubo = await registerTubo('node-1', 1);
    const { containers } = await workflows.received<GrantSignal>('a', 'grant');
    await tubo.unregister();
    const lost = await workflows.received<ContainersLostSignal>('a', 'containersLost');
    expect(lost.containers).toEqual(containers.map(({ id }) => id));
    expect(lost.reason).toContain('node-1 failed');
  });

  test('a Tubo that registers anew has lost its containers', async () => {
    workflows.running.add('a');
    await registerTubo('node-1', 1);
    await untilNodes(['node-1']);
    await exchange('a', { want: 1 });
    const first = await workflows.received<GrantSignal>('a', 'grant');
    await registerTubo('node-1', 1);
    expect((await workflows.received<ContainersLostSignal>('a', 'containersLost')).containers).toEqual([first.containers[0]!.id]);
    const second = await workflows.received<GrantSignal>('a', 'grant', 2);
    expect(second.containers[0]!.id).not.toBe(first.containers[0]!.id);
  });

  test('a TaskMaster that has ended frees what it held', async () => {
    workflows.running.add('b');
    await registerTubo('node-1', 1);
    await untilNodes(['node-1']);
    await exchange('a', { want: 1 });
    await exchange('b', { want: 1 });
    expect((await workflows.received<GrantSignal>('b', 'grant')).containers[0]!.node).toBe('node-1');
  });

  test('after a restart it grants nothing before all that run have told what they hold', async () => {
    for (const name of ['a', 'b']) workflows.running.add(name);
    await registerTubo('node-1', 2);
    await untilNodes(['node-1']);
    await exchange('a', { want: 1 });
    const { containers } = await workflows.received<GrantSignal>('a', 'grant');
    await restart();
    await untilNodes(['node-1']);
    expect(await workflows.received('a', 'resync')).toEqual({ epoch: '2' });
    await exchange('b', { sequence: 1, epoch: '2', want: 2 });
    expect((await master.nodes({})).waiting[0]!.why).toContain('has just started');
    await exchange('a', { sequence: 2, epoch: '2', want: 1, holding: containers });
    expect((await workflows.received<GrantSignal>('b', 'grant')).containers).toHaveLength(1);
    expect((await master.nodes({})).nodes[0]).toMatchObject({ containers: 2 });
  });

  test('after a restart it does not wait for ever for one that is silent', async () => {
    for (const name of ['a', 'silent']) workflows.running.add(name);
    await registerTubo('node-1', 1);
    await restart();
    await workflows.received('silent', 'resync');
    await exchange('a', { epoch: '2', want: 1 });
    expect(workflows.taken('a').map(({ name }) => name)).toEqual(['resync']);
    await workflows.received('a', 'grant');
  });

  test('starts while the workflow engine is away, and grants when it is back', async () => {
    workflows.running.add('a');
    workflows.listFails = true;
    workflows.failing.add('a');
    await registerTubo('node-1', 1);
    await restart();
    await exchange('a', { epoch: '', want: 1 });
    workflows.listFails = false;
    workflows.failing.clear();
    await workflows.received('a', 'resync');
    await exchange('a', { sequence: 2, epoch: '2', want: 1 });
    expect(await workflows.received<GrantSignal>('a', 'grant')).toMatchObject({ epoch: '2', number: 1 });
  });

  test('the sweep frees what a terminated TaskMaster held, and asks one that it does not know', async () => {
    await restart(20);
    for (const name of ['a', 'b', 'unknown']) workflows.running.add(name);
    await registerTubo('node-1', 1);
    await untilNodes(['node-1']);
    await exchange('a', { want: 1 });
    await exchange('b', { want: 1 });
    await workflows.received('unknown', 'resync');
    workflows.running.delete('a');
    await workflows.received('b', 'grant');
  });

  test('lists the cores that a node shares, also after they change', async () => {
    const tubo = await registerTubo('node-1', 4);
    expect((await untilNodes(['node-1']))[0]!.coreLimits).toBeUndefined();
    await tubo.update({
      address: 'tcp://127.0.0.1:1',
      node: 'node-1',
      attributes: { cpu: 4, memoryMiB: 1024, 'cores.host': 2, 'cores.unknown': 0 },
    });
    await expect.poll(async () => (await master.nodes({})).nodes[0]!.coreLimits).toEqual({ host: 2 });
    expect(await countCores(client, { cpu: 1, memoryMiB: 256 })).toBe(2);
  });

  test('a drained node gets no containers, also after a restart, until that is ended', async () => {
    await registerTubo('node-1', 4);
    await untilNodes(['node-1']);
    const problem = async () => (await master.nodes({})).nodes[0]?.problem;
    expect(await master.drain({ node: 'node-1', reason: 'new disk' })).toEqual({ changed: true });
    expect(await master.drain({ node: 'node-1', reason: 'new board' })).toEqual({ changed: true });
    while ((await problem()) !== 'drained: new board');
    await restart();
    expect(await problem()).toBe('drained: new board');
    workflows.running.add('a');
    await exchange('a', { want: 1 });
    expect((await master.nodes({})).waiting[0]!.why).toContain('drained: new board');
    expect(await master.drain({ node: 'node-1', reason: null })).toEqual({ changed: true });
    expect((await workflows.received<GrantSignal>('a', 'grant')).containers).toHaveLength(1);
    expect(await master.drain({ node: 'node-1', reason: null })).toEqual({ changed: false });
  });

  test('quota groups count at once, and outlive a restart', async () => {
    workflows.running.add('a');
    await registerTubo('node-1', 4);
    await untilNodes(['node-1']);
    const limited = { min: { cpu: 1 }, max: { cpu: 2 } };
    expect(await master.setGroups({ groups: { research: limited, 'research/search': {} } })).toEqual({ problems: [] });
    const groupNames = async () => (await master.groups({})).groups.map(({ name }) => name);
    while ((await groupNames()).length < 3);
    await exchange('a', { want: 4, quotaGroup: 'research' });
    expect((await workflows.received<GrantSignal>('a', 'grant')).containers).toHaveLength(2);
    expect((await master.groups({})).groups[1]).toMatchObject({
      name: 'research',
      settings: limited,
      used: { cpu: 2 },
      share: 0.5,
      waiting: 2,
    });
    expect((await master.explain({ workflowId: 'a' })).requests[0]).toMatchObject({
      want: 4,
      held: 2,
      why: expect.stringContaining('at most cpu 2'),
    });
    await restart();
    expect(await groupNames()).toEqual(['default', 'research', 'research/search']);
    expect(await master.setGroups({ groups: { other: {} }, replace: true })).toEqual({ problems: [] });
    while ((await groupNames()).includes('research'));
    expect(await groupNames()).toEqual(['default', 'other']);
  });

  test('a query has the smallest limit of its group and of those around it', async () => {
    expect(await queryLimit(client, 'default')).toBeUndefined();
    const groups = {
      default: { queryBytesMax: 9 },
      research: { queryBytesMax: 5 },
      'research/search': { queryBytesMax: 7 },
      'research/maps': {},
    };
    expect(await master.setGroups({ groups })).toEqual({ problems: [] });
    for (const group of ['research', 'research/search', 'research/maps'])
      expect(await queryLimit(client, group)).toEqual({ group: 'research', bytes: 5 });
    expect(await queryLimit(client, 'unknown')).toEqual({ group: 'default', bytes: 9 });
  });

  test('settings that contradict each other are refused as a whole', async () => {
    const { problems } = await master.setGroups({
      groups: { a: { max: { cpu: 2 } }, 'a/b': { min: { cpu: 3 } }, c: { min: { cpu: 2 }, max: { cpu: 1 } } },
    });
    expect(problems.map(({ path, message }) => `${path} ${message}`)).toEqual([
      'groups.a/b.min.cpu is 3, but the maximum of a is 2',
      'groups.c.min.cpu is 2, but its maximum is 1',
    ]);
    expect((await master.groups({})).groups.map(({ name }) => name)).toEqual(['default']);
  });

  test('a forecast changes nothing', async () => {
    await registerTubo('node-1', 2);
    await untilNodes(['node-1']);
    const resources = { cpu: 1, memoryMiB: 1, virtual: {} };
    const asked = { user: 'alice', quotaGroup: 'default', priority: 5, tasks: [{ name: 'map', want: 3, resources }] };
    for (let i = 0; i < 2; i++)
      expect((await master.forecast(asked)).tasks).toEqual([{ now: 2, takenBack: 0, why: 'the rest waits for free capacity' }]);
    expect((await master.nodes({})).nodes[0]).toMatchObject({ containers: 0 });
  });

  describe('in pairs', () => {
    const second = async () => {
      const other = await start();
      closing.push(() => other.stop());
      return other;
    };

    test('one leads, and the other takes over with the next epoch', async () => {
      workflows.running.add('a');
      await registerTubo('node-1', 2);
      await second();
      await exchange('a', { want: 1 });
      const { epoch, containers } = await workflows.received<GrantSignal>('a', 'grant');
      expect(epoch).toBe('1');
      await role.stop();
      expect(await workflows.received('a', 'resync')).toEqual({ epoch: '2' });
      await exchange('a', { sequence: 2, epoch: '2', want: 2, holding: containers });
      expect(await workflows.received<GrantSignal>('a', 'grant', 2)).toMatchObject({ epoch: '2', number: 1 });
      expect((await master.nodes({})).nodes[0]).toMatchObject({ containers: 2 });
    });

    test('a leader that sees a later epoch stands by', async () => {
      const address = (await second()).address!;
      const value = Buffer.from(JSON.stringify({ address }));
      await client.set('/fuxi/epoch', value);
      // The second one sees itself named, and leads with an epoch of its own.
      while (
        (await client.list(`/services/${FUXI_MASTER_SERVICE}`)).children.some(
          (child) => !Buffer.from(child.value).toString().includes(address),
        )
      );
      while ((await client.list(`/services/${FUXI_MASTER_SERVICE}`)).children.length === 0);
      expect((await client.get('/fuxi/epoch')).version).toBe(3);
    });
  });
});
