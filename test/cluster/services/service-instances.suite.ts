import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { releaseHello } from '../../../infra/cli/demo/hello-releases.ts';
import type { Instance } from '../../../services/dayu/agent-contract.ts';
import type { Instances } from '../../../services/dayu/contract.ts';
import { FUXI_MASTER_SERVICE } from '../../../services/fuxi/contract.ts';
import { fuxiMasterService } from '../../../services/fuxi/master-contract.ts';
import { joinAsAdmin, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { removeHello } from '../../helpers/hello-service.ts';
import { feitian } from '../../infra/feitian.ts';
import { ask } from '../../services/router/ask.ts';

/** A service that says how many instances it needs. Fuxi chooses their nodes, and keeps their capacity free of jobs. */
export const serviceInstancesSuite = (cluster: () => TestCluster) =>
  describe('the instances of a service', () => {
    let test: TestCluster;
    let member: Awaited<ReturnType<typeof joinAsAdmin>>;

    beforeAll(async () => {
      test = cluster();
      member = await joinAsAdmin(test.cluster.info, 'test');
      const web = { instances: 4, resources: { cpu: 1, memoryMiB: 256 } };
      await releaseHello(test, '3.0.0', {}, web);
      await releaseHello(test, '4.0.0', {}, { ...web, resources: { cpu: 3, memoryMiB: 256 } });
      expect(await resultOf(await test.rollOut('3.0.0'))).toMatchObject({ outcome: 'done' });
    });
    afterAll(async () => {
      await member.leave();
      await removeHello(test);
    });

    const placed = async (): Promise<Record<string, Instances | undefined>> => {
      const { placements } = await test.dayuMaster.application({ application: 'hello' });
      return Object.fromEntries(placements.map(({ node, instances }) => [node, instances]));
    };
    /** How many answer, by node. */
    const serving = async (): Promise<Record<string, number>> => {
      const { children } = await test.nuwa.list('/services/hello-web');
      const counts: Record<string, number> = {};
      for (const { value } of children) {
        const { node, address } = JSON.parse(Buffer.from(value).toString()) as Pick<Instance, 'node'> & { address: string };
        if ((await fetch(address.replace('tcp:', 'http:')).catch(() => undefined))?.ok) counts[node] = (counts[node] ?? 0) + 1;
      }
      return counts;
    };

    const takenByServices = async (): Promise<Record<string, number>> => {
      const fuxi = member.kuafu.service(fuxiMasterService, `nuwa://${test.cluster.info.name}/${FUXI_MASTER_SERVICE}/`);
      return Object.fromEntries((await fuxi.nodes({})).nodes.map(({ id, services }) => [id, services?.cpu ?? 0]));
    };

    it('are spread over the racks, several on a node, and jobs get the rest', async () => {
      expect(Object.values(await serving()).sort()).toEqual([1, 1, 2]);
      await expect.poll(async () => Object.values(await takenByServices()).sort(), { timeout: 10_000 }).toEqual([1, 1, 2]);
    });

    it('that have capacity on no node are refused, and those that run stay', async () => {
      await expect(resultOf(await test.rollOut('4.0.0'))).rejects.toMatchObject({
        cause: { type: 'NoRoom', message: expect.stringContaining('no node has capacity for') },
      });
      expect(Object.values(await serving()).sort()).toEqual([1, 1, 2]);
    });

    it('of a lost node start elsewhere within 15 s, and do not come back with it', async () => {
      const [lost] = Object.entries(await placed()).find(([, counts]) => counts?.web === 1)!;
      const startedMs = performance.now();
      await test.cluster.holdNode(lost);
      const others = async (): Promise<number> =>
        Object.entries(await serving()).reduce((sum, [node, count]) => sum + (node === lost ? 0 : count), 0);
      await expect.poll(others, { timeout: 15_000 }).toBe(4);
      console.log(`all instances answered again after ${Math.round(performance.now() - startedMs)} ms`);
      await test.cluster.releaseNode(lost);
      await expect.poll(async () => (await takenByServices())[lost], { timeout: 30_000 }).toBe(0);
      expect((await serving())[lost]).toBeUndefined();
      expect((await placed())[lost]).toBeUndefined();
    });

    it('can be more or fewer, also none', async () => {
      const scaleTo = async (web: number): Promise<number> => {
        await resultOf(await test.rollOut('3.0.0', { instances: { web }, canary: 0, gate: { bakeMs: 0 } }));
        return Object.values(await serving()).reduce((sum, count) => sum + count, 0);
      };
      for (const count of [5, 2, 0, 3]) expect(await scaleTo(count)).toBe(count);
    });

    it('are ended by stop, and start again on the same nodes', async () => {
      const [nodes, before] = [await placed(), await serving()];
      const run = async (verb: string): Promise<void> => {
        const { code, stderr } = await feitian(['dayu', verb, 'hello', '--wait', '--dir', test.dir]);
        expect(code, stderr).toBe(0);
      };
      await run('stop');
      expect([await serving(), await placed()]).toEqual([{}, nodes]);
      await run('start');
      expect([await serving(), await placed()]).toEqual([before, nodes]);
    });

    it('follow the requests by a rule: none without requests, and the first one starts for a request', async () => {
      const router = test.cluster.info.router!.http;
      const rule = { by: 'requests', target: 2, min: 0, max: 3, calmMs: 3_000 } as const;
      await test.dayuMaster.setScaling({ application: 'hello', rules: { web: rule } });
      await expect.poll(serving, { timeout: 120_000 }).toEqual({});
      const startedMs = performance.now();
      expect(await ask(router)).toMatchObject({ status: 200 });
      console.log(`a service without instances answered after ${Math.round(performance.now() - startedMs)} ms`);
      await expect.poll(serving, { timeout: 120_000 }).toEqual({});
      await test.dayuMaster.setScaling({ application: 'hello', rules: { web: null } });
      await eventually(async () =>
        expect((await test.dayuMaster.application({ application: 'hello' })).rollout?.state).not.toBe('running'),
      );
      await resultOf(await test.rollOut('3.0.0', { instances: { web: 3 }, canary: 0, gate: { bakeMs: 0 } }));
    });

    it('are listed, restarted and scaled by the command line, which also prints their logs', async () => {
      const run = async (...args: string[]): Promise<string> => {
        const { code, stdout, stderr } = await feitian(['dayu', ...args, '--dir', test.dir]);
        expect(code, stderr).toBe(0);
        return stdout;
      };
      const pids = async (): Promise<number[]> => (JSON.parse(await run('ps', 'hello', '--json')) as Instance[]).map(({ pid }) => pid!);
      const before = await pids();
      expect(before).toHaveLength(3);
      expect(await run('restart', 'hello', '--wait')).toContain('done: 3 nodes');
      expect((await pids()).filter((pid) => before.includes(pid))).toEqual([]);
      expect(await run('scale', 'hello', 'web=1', '--wait')).toContain('done');
      expect(await pids()).toHaveLength(1);
      expect(await run('logs', 'hello', '-n', '1')).toMatch(/\S/);
    });

    it('come back by themselves when the replacement of the only one has failed, and `dayu status` says so until then', async () => {
      const blocker = join(test.dir, 'blocks-start');
      const command = ['sh', '-c', '[ ! -e "$0" ] && exec node server.mjs', blocker];
      await releaseHello(test, '4.1.0', {}, { instances: 1, command });
      await resultOf(await test.rollOut('4.1.0', { gate: { bakeMs: 0 } }));
      const [lost] = Object.keys(await placed());
      await writeFile(blocker, '');
      await test.cluster.holdNode(lost!);
      const service = () => test.dayuMaster.application({ application: 'hello' });
      await expect.poll(service, { timeout: 120_000 }).toMatchObject({ placements: [], rollout: { state: 'rolledBack' } });
      expect((await feitian(['dayu', 'status', '--dir', test.dir])).stdout).toContain('hello has 0 of 1 instances of web healthy');
      await rm(blocker);
      await test.cluster.releaseNode(lost!);
      await expect.poll(service, { timeout: 120_000 }).toMatchObject({ rollout: { state: 'done' } });
      expect(Object.values(await serving())).toEqual([1]);
    });
  });
