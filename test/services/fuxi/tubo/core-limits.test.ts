import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { cpus, hostname, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readCoreLimits } from '../../../../services/fuxi/tubo/core-limits.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'core-limits-'));
});
afterEach(() => rm(root, { recursive: true }));

async function limitsWith(files: Record<string, string>) {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), `${text}\n`);
  }
  return readCoreLimits(root);
}

it('names the host on a system without /proc', async () => {
  expect(await limitsWith({})).toEqual({ [hostname()]: cpus().length });
});

it('counts the CPUs of the affinity', async () => {
  const limits = await limitsWith({ 'sys/kernel/random/boot_id': 'b', 'self/status': 'Name:\tnode\nCpus_allowed_list:\t0-3,8' });
  expect(limits).toEqual({ b: cpus().length, 'b/cpus/0-3,8': 5 });
});

it("gives two nodes the same name for their parent's quota, in cgroups v2", async () => {
  const first = await limitsWith({
    'self/cgroup': '0::/slice/a',
    'self/mountinfo': `46 36 0:42 / ${root}/groups rw - cgroup2 cgroup2 rw`,
    'groups/slice/cpu.max': '150000 100000',
    'groups/slice/a/cpu.max': '10000 50000',
    'groups/slice/b/cpu.max': 'max 100000',
  });
  expect(Object.values(first)).toEqual([cpus().length, 1.5, 0.2]);
  expect(Object.entries(await limitsWith({ 'self/cgroup': '0::/slice/b' }))).toEqual(Object.entries(first).slice(0, 2));
});

it('finds the quota of a container that mounts only its own cgroup, in cgroups v1', async () => {
  const limits = await limitsWith({
    'self/cgroup': '3:cpuset:/\n2:cpu,cpuacct:/docker/a\n0::/',
    'self/mountinfo': `1 1 0:1 / ${root}/set rw - cgroup cgroup rw,cpuset\n2 1 0:2 /docker/a ${root}/cpu rw - cgroup cgroup rw,cpu,cpuacct`,
    'cpu/cpu.cfs_quota_us': '50000',
    'cpu/cpu.cfs_period_us': '100000',
  });
  expect(Object.values(limits)).toEqual([cpus().length, 0.5]);
  expect(Object.values(await limitsWith({ 'cpu/cpu.cfs_quota_us': '-1' }))).toEqual([cpus().length]);
});
