import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { readArchiveStatus } from '../../../infra/postgres/archive/status.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { newTestDirectory } from '../../helpers/cluster-directories.ts';
import { eventually } from '../../helpers/eventually.ts';
import { feitian } from '../../infra/feitian.ts';

/** Restarts the cluster. */
export const archiveSuite = (original: () => TestCluster) =>
  describe('the archive of the database', () => {
    let dir: string;
    let backups: string;
    /** `/wanted` is in the backup, `/later` only in the archive; then `/wanted` was removed. */
    let before: string;

    beforeAll(async () => {
      const { cluster, pangu, stop } = original();
      [dir, backups] = [cluster.dir, await newTestDirectory()];
      const started = await feitian(['archive', 'start', backups, '--dir', dir]);
      expect(started, started.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('can restore 20') });
      await pangu.writeFile('/wanted', 'content');
      expect(await feitian(['backup', backups, '--dir', dir])).toMatchObject({ code: 0 });
      await pangu.writeFile('/later', 'content');
      // Rounded up, because commit times have microseconds.
      before = new Date(Date.now() + 1).toISOString();
      for (const role of ['archiver', 'postgres']) {
        const { pid } = await cluster.kill(role);
        await cluster.awaitRestart(role, undefined, pid!);
      }
      await pangu.unlink('/wanted');
      await stop();
    });

    test('a new cluster has the database of any point in time, and all else from the backup before it', async () => {
      const made = join(await newTestDirectory(), 'made');
      const restored = await feitian(['restore', backups, '--to', before, '--dir', made]);
      expect(restored, restored.stderr).toMatchObject({ code: 0 });
      const { pangu, stop } = await openCluster({ dir: made, storageOnly: true });
      expect((await pangu.readFile('/wanted')).toString()).toBe('content');
      expect(await pangu.stat('/later')).toMatchObject({ size: 7 });
      await stop();
    });

    test('a file that was removed by mistake is back after the database alone was restored to the point in time before', async () => {
      const restored = await feitian(['restore', backups, '--database', '--to', before, '--dir', dir]);
      expect(restored, restored.stderr).toMatchObject({ code: 0, stdout: expect.stringContaining('up to the transaction of 20') });
      const { pangu, stop } = await openCluster({ dir, storageOnly: true });
      for (const path of ['/wanted', '/later']) expect((await pangu.readFile(path)).toString()).toBe('content');
      // The archive goes on, and keeps the points in time before the restore.
      await eventually(async () => expect((await readArchiveStatus(dir))?.moments).toHaveLength(2));
      await stop();
    });
  });
