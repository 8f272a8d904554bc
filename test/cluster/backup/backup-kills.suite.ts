import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { DirectoryStore, findSets } from '../../../services/backup/client.ts';
import type { BackupProgress } from '../../../services/backup/contract.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { newTestDirectory } from '../../helpers/cluster-directories.ts';
import { feitian, startFeitian } from '../../infra/feitian.ts';

const FILES = 40;
const FILE_BYTES = 320_000;

/** A backup and a restore lose nothing when their processes are killed at any time, and the same command ends well. */
export const backupKillsSuite = (cluster: () => TestCluster) =>
  describe('processes killed during a backup', () => {
    let original: TestCluster;
    let store: string;
    const files = Array.from({ length: FILES }, () => randomBytes(FILE_BYTES));
    beforeAll(async () => {
      original = cluster();
      store = await newTestDirectory();
      for (const [i, bytes] of files.entries()) await original.pangu.writeFile(`/files/${i}`, bytes, { parents: true });
    });

    it('a backup goes on when its worker or Temporal is killed', async () => {
      const { cluster, temporal, dir } = original;
      expect(await feitian(['backup', store, '--rate', '4MiB', '--no-wait', '--dir', dir])).toMatchObject({ code: 0 });
      const handle = temporal.workflow.getHandle('cluster-backup');
      const saved = async (): Promise<string[]> =>
        Object.keys((await handle.query<BackupProgress>('progress').catch(() => undefined))?.parts ?? {});
      await expect.poll(saved).toContain('temporal');
      await cluster.kill('masters');
      await expect.poll(saved).toContain('configuration');
      await cluster.kill('temporal');
      await expect.poll(saved, { timeout: 120_000 }).toContain('files');
      await cluster.kill('masters');
      expect(await handle.result()).toMatchObject({ outcome: 'done', missing: 0 });
      expect((await findSets(new DirectoryStore(store))).map(({ manifest }) => manifest !== undefined)).toEqual([true]);
    });

    it('a restore goes on when it is killed, whatever it was doing', async () => {
      const dir = join(store, '..', `${store.split('/').at(-1)}-restored`);
      const args = ['restore', store, '--dir', dir];
      for (const step of ['configuration', 'nuwa', 'postgres']) {
        const { child, said, ended } = startFeitian(args);
        await said(new RegExp(`✓ ${step}`));
        // In the middle of the next step.
        child.kill('SIGKILL');
        await ended;
        expect(await feitian(['up', '--dir', dir])).toMatchObject({ code: 1, stderr: expect.stringContaining('was interrupted') });
      }
      const last = await feitian(args);
      expect(last).toMatchObject({ code: 0 });
      expect(last.stderr).not.toContain('✓ postgres');
      const restored = await openCluster({ dir, storageOnly: true });
      try {
        for (const [i, bytes] of files.entries()) expect((await restored.pangu.readFile(`/files/${i}`)).equals(bytes)).toBe(true);
      } finally {
        await restored.stop();
        await feitian(['down', '--delete-data', '--dir', dir]);
      }
    });
  });
