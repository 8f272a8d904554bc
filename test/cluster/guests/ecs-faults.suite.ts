import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { shutDownGuests } from '../../../infra/cli/ecs/local-guests.ts';
import { dayuAgentOf } from '../../../infra/connect/dayu.ts';
import { sendSignal } from '../../../services/base/process.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { commandsOf, expectCounted, KEEPER, pidsOf } from '../../services/ecs/commands.ts';
import { until } from '../../services/rds/hosts.ts';

/** Kills and freezes the host processes of a guest while the guest writes and syncs. */
export const ecsFaultsSuite = (cluster: () => TestCluster) =>
  describe('a container that writes and syncs', () => {
    const { ecs, ssh, record, status, bootOf, untilBootedAgain, startCounting } = commandsOf(cluster);
    const isAlive = (pid: number): boolean => existsSync(`/proc/${pid}/ns/net`);
    const nodeProcess = async (node: string) => (await cluster().cluster.status()).processes.find((each) => each.node === node)!;

    beforeAll(() => ecs('create', 'count', '--container', '--disk', '1g'), 600_000);
    afterAll(() => ecs('remove', 'count', '--force'));

    test.each([
      ['its keeper, which serves the disk', KEEPER],
      ['nbdfuse', /^nbdfuse /],
      ['systemd-nspawn', /^systemd-nspawn /],
      ['slirp4netns', /^slirp4netns /],
    ])('has what it had synced after SIGKILL of %s, and nothing is left of the boot before', async (_name, part) => {
      const [machine, boot, counting] = [await record('count'), await bootOf('count'), await startCounting('count')];
      const guest = pidsOf(machine).filter((pid) => !pidsOf(machine, KEEPER).includes(pid));
      const sandbox = /feitian-ecs-\w+/.exec(readFileSync(`/proc/${pidsOf(machine, /^nbdfuse /)[0]}/cmdline`, 'latin1'))![0];
      process.kill(pidsOf(machine, part)[0]!, 'SIGKILL');
      await untilBootedAgain('count', boot);
      expectCounted(await ssh('count', 'cat count'), await counting.stop());
      expect(guest.filter(isAlive)).toEqual([]);
      const groups = ['', 'memory/'].map((hierarchy) => `/sys/fs/cgroup/${hierarchy}${sandbox}`);
      const loops = readdirSync('/sys/block').map((device) => `/sys/block/${device}/loop/backing_file`);
      expect([`/run/feitian/${sandbox}`, ...groups].filter(existsSync)).toEqual([]);
      expect(loops.filter((file) => existsSync(file) && readFileSync(file, 'utf8').includes(sandbox))).toEqual([]);
    });

    test('has even what it had not synced after the first step of "feitian down"', async () => {
      const [machine, boot] = [await record('count'), await bootOf('count')];
      await ssh('count', 'echo unsynced >late');
      await shutDownGuests(cluster().dir);
      expect(pidsOf(machine, /init/)).toEqual([]);
      process.kill(pidsOf(machine, KEEPER)[0]!, 'SIGKILL');
      await untilBootedAgain('count', boot);
      expect(await ssh('count', 'cat late')).toBe('unsynced');
    });

    test("goes on after SIGKILL of its node's agent and chunk server", async () => {
      const [{ node }, boot, counting] = [await record('count'), await bootOf('count'), await startCounting('count')];
      const { role } = await nodeProcess(node!);
      const { pid } = await cluster().cluster.kill(role, node);
      await cluster().cluster.awaitRestart(role, node, pid!);
      const before = counting.synced();
      await until('more writes', async () => counting.synced() > before + 20);
      const synced = await counting.stop();
      expectCounted(await ssh('count', 'cat count'), synced);
      expect(await bootOf('count')).toBe(boot);
    });

    test('waits while all chunk servers hang, says so, and goes on without an error', async () => {
      const [boot, counting] = [await bootOf('count'), await startCounting('count')];
      const pids = await Promise.all(cluster().cluster.info.nodes.map(async ({ id }) => (await nodeProcess(id)).pid!));
      const signal = (name: NodeJS.Signals): void => void pids.map((pid) => sendSignal(pid, name));
      onTestFinished(() => signal('SIGCONT'));
      signal('SIGSTOP');
      await until('the problem', async () => (await status('count')).problems.some((each) => each.includes('its disk has waited')));
      signal('SIGCONT');
      const before = counting.synced();
      await until('more writes', async () => counting.synced() > before + 20);
      const synced = await counting.stop();
      expectCounted(await ssh('count', 'cat count'), synced);
      expect([await bootOf('count'), (await status('count')).problems]).toEqual([boot, []]);
    });

    test('starts elsewhere when its node is killed, and stays there when the node is back', async () => {
      const [machine, boot, counting] = [await record('count'), await bootOf('count'), await startCounting('count')];
      await cluster().cluster.holdNode(machine.node!);
      for (const pid of pidsOf(machine)) sendSignal(pid, 'SIGKILL');
      await untilBootedAgain('count', boot);
      expectCounted(await ssh('count', 'cat count'), await counting.stop());
      const [{ node }, after] = [await record('count'), await bootOf('count')];
      expect(node).not.toBe(machine.node);

      await cluster().cluster.releaseNode(machine.node!);
      await until(
        'the old keeper to be gone',
        async () =>
          !(await dayuAgentOf({ ...cluster(), cluster: cluster().cluster.info }, machine.node!).instances({})).applications?.includes(
            'ecs-count',
          ),
      );
      expect([(await record('count')).node, await bootOf('count')]).toEqual([node, after]);
    });

    test('starts elsewhere when its node is frozen, and the old guest never writes again', async () => {
      const [machine, boot] = [await record('count'), await bootOf('count')];
      // This one does not end with its connection, as a guest would that nobody can reach.
      await ssh(
        'count',
        `systemd-run -q sh -c 'while :; do echo old | dd of=/root/owner conv=notrunc,fsync; done'; until [ -s owner ]; do sleep 0.1; done`,
      );
      const counting = await startCounting('count');
      const [frozen, guest] = [[(await nodeProcess(machine.node!)).pid!, ...pidsOf(machine, KEEPER)], pidsOf(machine, /init/)];
      const signal = (name: NodeJS.Signals): void => void frozen.map((pid) => sendSignal(pid, name));
      onTestFinished(() => signal('SIGCONT'));
      signal('SIGSTOP');
      await untilBootedAgain('count', boot);
      await ssh('count', 'echo new | dd of=/root/owner conv=notrunc,fsync');
      expect(guest.filter(isAlive)).not.toEqual([]);

      signal('SIGCONT');
      await until('the old guest to be killed', async () => !guest.some(isAlive));
      await ecs('restart', 'count', '--force');
      expect(await ssh('count', 'cat owner')).toBe('new');
      expectCounted(await ssh('count', 'cat count'), await counting.stop());
    });
  });
