import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startCluster } from '../../../infra/cluster/launch.ts';
import { DirectoryStore, findSets } from '../../../services/backup/client.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { namesIn } from '../../helpers/backup-store.ts';
import { openCluster, outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { sortedLines } from '../../helpers/word-count.ts';
import { feitian } from '../../infra/feitian.ts';
import { archiveSuite } from './archive.suite.ts';
import { backupKillsSuite } from './backup-kills.suite.ts';

/** A whole cluster is saved while it works, and made again beside the one that goes on. */
describe('a backup of a whole cluster', () => {
  let original: TestCluster;
  let store: string;
  let copies: string;
  beforeAll(async () => {
    original = await openCluster({ dir: await newTestDirectory(), nodes: 1, nuwaServers: 3 });
    [store, copies] = [await newTestDirectory(), await newTestDirectory()];
  });
  afterAll(async () => {
    await original?.stop();
    await clearTestDirectories();
  });

  it('that works hard is restored into an empty directory: files, a running job, locks; and both clusters run side by side', async () => {
    const { pangu, nuwa } = original;
    const files = new Map(Array.from({ length: 12 }, (_, i) => [`/in/file-${i}`, Buffer.from(`${i} ${'x'.repeat(i * 20_000)}\n`)]));
    for (const [path, bytes] of files) await pangu.writeFile(path, bytes, { parents: true });
    await nuwa.create('/kept/here', Buffer.from('this'), { parents: true });
    const held = await nuwa.lock('/locks/one');
    const gate = join(copies, 'backed-up');
    const document = {
      name: 'slow',
      tasks: {
        copy: { run: { command: ['sh', '-c', `cat; until [ -e ${gate} ]; do sleep 0.1; done`] }, resources: { cpu: 0.5, memoryMiB: 64 } },
      },
      pipes: [
        { source: { filePattern: 'pangu://local/in/**' }, destination: { accessPoint: 'copy:input' } },
        { source: { accessPoint: 'copy:output' }, destination: { filePattern: 'pangu://local/out/slow/' } },
      ],
    };
    await pangu.writeFile('/traced/a.csv', 'n\n1\n', { parents: true });
    const copy = { run: { sql: "from '/traced/*.csv'" }, output: { table: 'traced' } };
    await resultOf(await original.submit({ name: 'traced', tasks: { copy } }));
    const lineageIn = ({ kuafu }: TestCluster, location = 'traced') => lineageClient(kuafu, 'local').describe({ location });
    const lineage = await lineageIn(original);
    expect(lineage.records).toMatchObject([{ freshness: 'fresh' }]);
    const job = await original.submit(document, 'slow');
    await expect.poll(async () => (await progressOf(job)).phase).toBe('running');
    // Files come and go all the time.
    const over = new AbortController();
    const busy = (async () => {
      for (let i = 0; !over.signal.aborted; i++) {
        await pangu.writeFile(`/load/file-${i}`, Buffer.alloc(100_000, i), { parents: true });
        if (i > 5) await pangu.unlink(`/load/file-${i - 5}`, { skipTrash: true });
      }
    })();
    const backup = await feitian(['backup', store, '--json', '--dir', original.dir]);
    over.abort();
    await busy;
    await writeFile(gate, '');
    expect(backup).toMatchObject({ code: 0 });
    const { result, progress } = JSON.parse(backup.stdout);
    expect(progress.parts.files.summary).toMatch(/^[\d,]+ chunks?$/);
    await nuwa.set('/kept/here', Buffer.from('later'));

    const dir = join(copies, 'restored');
    expect(await feitian(['restore', store, '--dir', dir])).toMatchObject({ code: 0 });
    const again = await feitian(['restore', store, '--dir', dir]);
    expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('has a cluster') });
    const restored = await openCluster({ dir });
    try {
      const { info } = restored.cluster;
      expect(info.nodes).toEqual(original.cluster.info.nodes);
      expect(info.nuwa.kuafu.filter((address) => original.cluster.info.nuwa.kuafu.includes(address))).toEqual([]);
      // None of its processes finds one of the original's.
      const old = await registrations(original);
      expect(old.length).toBeGreaterThan(3);
      expect((await registrations(restored)).filter((address) => old.includes(address))).toEqual([]);
      for (const [path, bytes] of files) expect((await restored.pangu.readFile(path)).equals(bytes)).toBe(true);
      expect(Buffer.from((await restored.nuwa.get('/kept/here')).value).toString()).toBe('this');
      // The workflow that made the backup runs in it, and finds that it has nothing to do.
      expect(await restored.temporal.workflow.getHandle('cluster-backup').result()).toMatchObject({ outcome: 'restored', set: result.set });
      // Its holder is not in this cluster, so the lock can be had once his session has expired, under a higher token.
      expect((await restored.nuwa.lock('/locks/one')).token).toBeGreaterThan(held.token);
      expect((await restored.temporal.workflow.getHandle('slow').describe()).status.name).toBe('PAUSED');
      await expect(lineageIn(restored, '/out/slow')).rejects.toThrow('there is no file');
      expect(await feitian(['job', 'resume', 'slow', '--dir', dir])).toMatchObject({ code: 0 });
      await resultOf(restored.temporal.workflow.getHandle('slow'));
      expect(await outputLines(restored.pangu, '/out/slow')).toEqual(sortedLines([...files.values()]));
      expect((await lineageIn(restored, '/out/slow')).records).toMatchObject([
        { inputs: [{ files: 12 }], reasons: [{ kind: 'untracked' }] },
      ]);
      expect(await lineageIn(restored)).toEqual(lineage);
      await restored.pangu.writeFile('/traced/a.csv', 'n\n2\n');
      expect((await lineageIn(restored)).records[0]!.reasons).toEqual([{ kind: 'inputChanged', subject: '/traced/a.csv' }]);
      expect((await feitian(['fs', 'fsck', '--deep', '--dir', dir])).stdout).toContain('clean');
      // It must not write among the original's backups, unless somebody says that the original is gone.
      const elsewhere = await feitian(['backup', store, '--no-files', '--dir', dir]);
      expect(elsewhere).toMatchObject({ code: 1, stderr: expect.stringContaining('use --take-over') });
    } finally {
      await restored.stop();
    }
    expect(Buffer.from((await nuwa.get('/kept/here')).value).toString()).toBe('later');
    await resultOf(job);
  });

  it('is proved by restoring it into a temporary cluster, and damage is found', async () => {
    const good = await feitian(['backup', store, '--verify', '--json']);
    expect(good.code, good.stdout + good.stderr).toBe(0);
    const { set, tables, chunks, nodes, differences } = JSON.parse(good.stdout);
    expect(differences).toEqual([]);
    expect([tables, chunks, nodes].every((count) => count > 10)).toBe(true);

    const [chunk] = await namesIn(new DirectoryStore(store), 'chunks/');
    const path = join(store, chunk!);
    const whole = await readFile(path);
    await writeFile(path, Buffer.concat([Buffer.from([whole[0]! ^ 1]), whole.subarray(1)]));
    const bad = await feitian(['backup', store, '--verify', '--backup', set]);
    expect(bad).toMatchObject({ code: 1, stderr: expect.stringMatching(/1 chunk of the backup is damaged.*--skip-damaged/) });
    await writeFile(path, whole);
  });

  it('gives back one table beside the one in use', async () => {
    const restored = await feitian(['restore', store, '--table', 'pangu.inodes', '--json', '--dir', original.dir]);
    expect(JSON.parse(restored.stdout)).toMatchObject({ table: 'restored.pangu_inodes' });
    const unknown = await feitian(['restore', store, '--table', 'pangu.files', '--dir', original.dir]);
    expect(unknown).toMatchObject({ code: 2, stderr: expect.stringContaining('pangu.inodes') });
  });

  it('is made by itself when a schedule says so', async () => {
    const { temporal, dir } = original;
    const finished = async () => (await findSets(new DirectoryStore(store))).flatMap(({ set, manifest }) => (manifest ? [set] : []));
    const before = await finished();
    expect(before).toHaveLength(1);
    const scheduled = await feitian(['backup', store, '--every', '1h', '--keep', '1', '--no-files', '--dir', dir]);
    expect(scheduled).toMatchObject({ code: 0, stdout: expect.stringContaining('a backup every 1 h') });
    // The first one at once. The older one stays, although only one is to be kept: no later one has the bytes of files.
    await expect.poll(finished, { timeout: 120_000 }).toEqual([before[0], expect.any(String)]);
    expect(await feitian(['backup', store, '--every', '2h', '--dir', dir])).toMatchObject({ code: 0 });
    const { spec } = await temporal.schedule.getHandle('cluster-backup').describe();
    expect(spec.intervals).toMatchObject([{ every: 7_200_000 }]);
    expect(await feitian(['backup', store, '--every', 'off', '--dir', dir])).toMatchObject({ code: 0 });
    await expect(temporal.schedule.getHandle('cluster-backup').describe()).rejects.toThrow();
  });

  it('refuses to start while a restore has not ended, and to write over what is there', async () => {
    const half = join(copies, 'half');
    await mkdir(join(half, 'restoring'), { recursive: true });
    await expect(startCluster({ dir: half, attached: true })).rejects.toThrow('was interrupted');
    await rm(half, { recursive: true });
    await mkdir(half);
    await writeFile(join(half, 'thesis.txt'), 'mine');
    expect(await feitian(['restore', store, '--dir', half])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is not empty (thesis.txt)'),
    });
    expect(await readFile(join(half, 'thesis.txt'), 'utf8')).toBe('mine');
    const unknown = await feitian(['restore', store, '--backup', 'other', '--dir', join(copies, 'none')]);
    expect(unknown).toMatchObject({ code: 1, stderr: expect.stringContaining('no finished backup other') });
  });

  backupKillsSuite(() => original);
  archiveSuite(() => original);
});

/** Addresses at which processes of a cluster are registered. */
async function registrations({ nuwa }: TestCluster): Promise<string[]> {
  const found: string[] = [];
  for (const service of (await nuwa.list('/services')).children)
    for (const { value } of (await nuwa.list(service.path)).children) found.push(JSON.parse(Buffer.from(value).toString()).address);
  return found;
}
