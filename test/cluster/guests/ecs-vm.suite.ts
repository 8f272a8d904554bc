import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { diskPath } from '../../../services/ecs/contract.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { startFeitian } from '../../infra/feitian.ts';
import { commandsOf, expectCounted, KEEPER, pidsOf } from '../../services/ecs/commands.ts';
import { until } from '../../services/rds/hosts.ts';

const QEMU = /^qemu-system/;
/** Counts without a connection, which a migration would end. */
const COUNT_ALONE = `systemd-run -q -u count perl -MIO::Handle -e 'open F, ">", "/root/alone"; for (1 .. 1e9) { syswrite F, "$_\\n"; F->sync or die; select undef, undef, undef, 0.05 }'`;

/** One virtual machine for all tests, because a boot takes minutes without KVM. */
export const ecsVmSuite = (cluster: () => TestCluster) =>
  describe('a virtual machine', () => {
    const { feitian, ecs, ssh, refused, record, status, keeper, bootOf, startCounting } = commandsOf(cluster);
    let kernelBoot: string;

    /** The guest has not booted again, has lost no number, and has the time of this computer. */
    async function expectUndisturbed(): Promise<void> {
      const command = `cat /proc/sys/kernel/random/boot_id; pgrep -c perl; awk '$1 != NR { print "gap"; exit }' alone; perl -e '$| = 1; print "at ", time, "\\n"; sleep 1'`;
      const { ended, said } = startFeitian(['ecs', 'ssh', 'vm', '--', command], { FEITIAN_DIR: cluster().dir });
      const heardMs = await Promise.race([said(/^at \d+$/m), ended]).then(() => Date.now());
      const { stdout, stderr } = await ended;
      expect(stdout, stderr).toMatch(new RegExp(`^${kernelBoot}\\n1\\nat \\d+\\n$`));
      expect(Math.abs(heardMs / 1_000 - Number(stdout.split(' ')[1]))).toBeLessThan(4);
    }

    test('boots with cloud-init, and QEMU has no rights', { timeout: 1_500_000 }, async () => {
      expect(JSON.parse(await ecs('create', 'vm', '--vm', '--memory', '384m', '--disk', '1g', '--json'))).toMatchObject({ kind: 'vm' });
      const facts = await ssh('vm', `hostname; df -m --output=size / | tail -1; cat /proc/sys/kernel/random/boot_id; ${COUNT_ALONE}`);
      expect(facts).toMatch(/^vm\s+9\d\d\n/);
      kernelBoot = facts.split('\n')[2]!;
      const own = readFileSync(`/proc/${pidsOf(await record('vm'), QEMU)[0]}/status`, 'utf8');
      expect(own).toMatch(/^CapEff:\s+0+$/m);
      expect(own).not.toMatch(/^Uid:\s+0\s/m);
      expect(await ecs('logs', 'vm', '-n', '2000')).not.toMatch(/WARNING|Failed/);
    });

    test('has a screen, and does not reach the ports of its node', async () => {
      const { child, ended, said } = startFeitian(['ecs', 'console', 'vm', '--vnc'], { FEITIAN_DIR: cluster().dir });
      const [[address]] = await Promise.all([once(child.stdout!, 'data'), said(/VNC viewer/)]);
      const viewer = connect(Number(address.split(':')[1]), '127.0.0.1');
      expect(String((await once(viewer, 'data'))[0])).toMatch(/^RFB 003/);
      viewer.destroy();
      child.kill('SIGINT');
      expect((await ended).code).toBe(130);
      const nuwa = cluster().cluster.info.nuwa.kuafu[0]!.split(':').at(-1);
      expect(await ssh('vm', `(: </dev/tcp/10.0.2.2/${nuwa}) 2>&1 | head -1`)).toContain('Connection refused');
    });

    test('fstrim gives the space of a deleted file back to Pangu', async () => {
      const chunks = async (): Promise<number> => (await cluster().pangu.locate(diskPath(await record('vm')))).length;
      await ssh('vm', 'yes | head -c 100M >large; sync');
      const before = await chunks();
      await ssh('vm', 'rm large; sync; fstrim /');
      expect(await chunks()).toBeLessThanOrEqual(before - 3);
    });

    test('its disk grows while it writes', async () => {
      await ecs('resize', 'vm', '--disk', '2g');
      expect(await ssh('vm', 'df -m --output=size / | tail -1')).toMatch(/^19\d\d$/);
    });

    test('goes on where it was if the other node fails during a migration', async () => {
      const machine = await record('vm');
      const failed = refused('migrate', 'vm');
      const arriving = await until('the other QEMU', async () => {
        const target = { ...machine, node: (await record('vm')).moveTo };
        return pidsOf(target, QEMU).length > 0 && target;
      });
      process.kill(pidsOf(arriving, KEEPER)[0]!, 'SIGKILL');
      expect(await failed).toContain('the migration has failed');
      expect(await status('vm')).toMatchObject({ state: 'running', node: machine.node, problems: [] });
      expect(pidsOf(arriving)).toEqual([]);
    });

    test('moves away from a drained node while it runs, and its clock is right although it stood still', async () => {
      const [machine, boot] = [await record('vm'), await bootOf('vm')];
      await ssh('vm', 'date -s "-1 hour"');
      expect(await feitian('fuxi', 'drain', machine.node!)).toContain('the VM vm moves away while it runs');
      onTestFinished(async () => void (await feitian('fuxi', 'undrain', machine.node!)));
      await until('the move', async () => (await record('vm')).node !== machine.node, 300_000);
      await cluster().temporal.workflow.getHandle('ecs-vm').result();
      expect([await bootOf('vm'), pidsOf(machine)]).toEqual([boot, []]);
      await expectUndisturbed();
    });

    test('stays on a drained node if no other can take it, and says why', async () => {
      const [{ node }, boot] = [await record('vm'), await bootOf('vm')];
      const nodes = [
        ...cluster()
          .cluster.info.nodes.map(({ id }) => id)
          .filter((id) => id !== node),
        node!,
      ];
      onTestFinished(async () => void (await Promise.all(nodes.map((id) => feitian('fuxi', 'undrain', id)))));
      for (const id of nodes) await feitian('fuxi', 'drain', id);
      const problem = await until('the reason', async () => (await status('vm')).problems[0]);
      expect(problem).toMatch(new RegExp(`^it stays on ${node}, which is drained: there is no capacity`));
      expect(await bootOf('vm')).toBe(boot);
    });

    test('has what it had synced after SIGKILL of QEMU, in a file system without errors', async () => {
      const [boot, counting] = [await bootOf('vm'), await startCounting('vm')];
      process.kill(pidsOf(await record('vm'), QEMU)[0]!, 'SIGKILL');
      await until('another boot', async () => ![boot, undefined].includes((await keeper('vm'))?.boot?.id));
      await ecs('stop', 'vm', '--force');
      const file = join(dirname(cluster().dir), 'vm.raw');
      await ecs('export', 'vm', file);
      const root = `${file}.root`;
      execFileSync('dd', [`if=${file}`, `of=${root}`, 'bs=1M', 'skip=1', 'conv=sparse', 'status=none']);
      // The first run replays the journal.
      spawnSync('/sbin/e2fsck', ['-p', '-E', 'journal_only', root]);
      const { stdout } = spawnSync('/sbin/e2fsck', ['-fn', root], { encoding: 'utf8' });
      // The sums of free blocks and inodes are only written at an unmount.
      expect(stdout.split('\n').filter((line) => !/^(Pass \d|Free \w+ count wrong \(|Fix\? no|root: \d+|$)/.test(line))).toEqual([]);
      expectCounted(
        execFileSync('/sbin/debugfs', ['-R', 'cat /root/count', root], { encoding: 'utf8', stdio: 'pipe' }),
        await counting.stop(),
      );
    });
  });
