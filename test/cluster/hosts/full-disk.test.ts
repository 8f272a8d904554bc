/** One host on a small ext4 file system of its own. The tests follow each other. */
import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { type DiskSize, reserveOf, spaceForFiles } from '../../../services/base/disk-reserve.ts';
import { eventually } from '../../helpers/eventually.ts';
import { fetchPrograms, reportOf } from '../../helpers/host-faults.ts';
import { canCreateHosts, TestHosts } from '../../helpers/hosts.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import type { TestHost } from '../../helpers/test-host.ts';

const MIB = 2 ** 20;
const PATIENT_MS = 240_000;
const isSkipped = lacksRoot() || lacks('network namespaces', canCreateHosts()) || lacks('mkfs.ext4');

describe.skipIf(isSkipped)('a host whose disk fills up', { timeout: 600_000 }, () => {
  let hosts: TestHosts;
  let host: TestHost;
  const at = (name: string): string => join(hosts.dir, name);
  const asMember = (...args: string[]) => host.run([...args, '--dir', at('laptop')]);
  /** The mount ends with the host's power. */
  const mountDisk = () => host.shell(`mount -o loop ${at('disk.img')} ${host.dir}`);
  const measure = async (): Promise<DiskSize> => {
    const [free, total, block] = (await host.shell(`stat -f -c '%a %b %S' ${host.dir}`)).split(' ').map(Number) as [number, number, number];
    return { freeBytes: free * block, totalBytes: total * block };
  };
  const fillToLastByte = () =>
    host.shell(
      `cd ${host.dir}; fallocate -l 6G other-2 || true; for size in 1M 1k; do dd if=/dev/zero of=other-$size bs=$size || true; done`,
    );

  beforeAll(async () => {
    await fetchPrograms();
    hosts = await TestHosts.create(1);
    host = hosts.all[0]!;
    await mkdir(host.dir);
    await host.shell(`truncate -s 6G ${at('disk.img')}; mkfs.ext4 -q -m 0 -E lazy_journal_init=1 ${at('disk.img')}`);
    await mountDisk();
    await host.init();
    const { login } = JSON.parse(await host.feitian('key', 'create', 'kim', '--team', 'sales', '--json'));
    await host.feitian('login', host.address, ...login.slice(2), '--dir', at('laptop'));
    await writeFile(at('upload'), randomBytes(100 * MIB));
  }, 2_400_000);
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(await host.shell(`tail -n 15 ${host.dir}/logs/*.log | cut -c 1-400`));
  });
  afterAll(() => hosts?.remove());

  it("refuses a member's upload at the reserve, and has the space again when the member has deleted", async () => {
    await host.shell(`fallocate -l ${spaceForFiles(await measure()) - 220 * MIB} ${host.dir}/other-1`);
    let refusal = '';
    for (let i = 0; i < 4 && !refusal; i++) {
      const { code, stderr } = await asMember('fs', 'put', at('upload'), `/teams/sales/part-${i}`);
      if (code !== 0) refusal = stderr;
    }
    expect(refusal).toMatch(/ENOSPC.*feitian fs trash empty/);
    const disk = await measure();
    expect(disk.freeBytes).toBeGreaterThan(0.9 * reserveOf(disk));
    expect(await reportOf(host)).toMatchObject({
      isAvailable: true,
      problems: [{ problem: expect.stringContaining('its disk has only') }],
    });

    // The master learns of the disk with the node's next report.
    const reportedFree = async () => JSON.parse(await host.feitian('fs', 'df', '--json')).nodes[0].freeBytes;
    await expect.poll(reportedFree).toBeLessThan(reserveOf(disk) / 4);
    expect(await asMember('fs', 'rm', '/teams/sales/part-*')).toMatchObject({ code: 0, stderr: expect.stringContaining('fs trash empty') });
    expect(await asMember('fs', 'trash', 'empty')).toMatchObject({ code: 0, stdout: expect.stringContaining('of the trash removed') });
    await eventually(async () => expect(spaceForFiles(await measure())).toBeGreaterThan(170 * MIB), PATIENT_MS, 1_000);
    await eventually(async () => expect(await asMember('fs', 'put', at('upload'), '/teams/sales/kept')).toMatchObject({ code: 0 }));
  });

  it('says that something else has filled it, and works again after the commands that status names', async () => {
    await fillToLastByte();
    // Postgres must fail to write. The answer does not matter.
    await host.shell(`timeout 20 ${process.execPath} ${host.program} fs mkdir /while-full || true`);
    const { hosts: reported, problems } = await reportOf(host);
    expect(reported[0]!.status, 'the agent still answers').toBeDefined();
    expect(problems[0]).toEqual({ problem: 'h1: its disk is full', advice: expect.stringContaining(`rm ${host.dir}/ballast`) });

    await host.kill();
    await host.powerOn();
    await mountDisk();
    await fillToLastByte();
    const { stdout } = await host.run(['status']);
    expect(stdout).toContain('h1: its disk is full');
    expect(stdout).not.toContain('network');

    await host.shell(`rm ${host.dir}/ballast`);
    await host.boot();
    await eventually(async () => expect(await reportOf(host)).toMatchObject({ isAvailable: true }), PATIENT_MS, 10_000);
    await host.feitian('fs', 'get', '/teams/sales/kept', at('download'));
    await host.shell(`cmp ${at('upload')} ${at('download')}`);
    await host.feitian('fs', 'rm', '--skip-trash', '/teams/sales/kept');

    await host.shell(`rm ${host.dir}/other-*`);
    await eventually(() => host.shell(`test -s ${host.dir}/ballast`), PATIENT_MS, 1_000);
  });
});
