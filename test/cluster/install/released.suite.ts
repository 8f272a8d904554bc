import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { postgresUser } from '../../../infra/setup/postgres-user.ts';
import { unpackCluster } from '../../fixtures/released/cluster/archive.ts';
import {
  APPENDED,
  BASE,
  bytesAfter,
  DATABASE_ROWS,
  ITEMS,
  type Made,
  RANDOM_FILES,
  REOPENED,
  SCHEDULED_JOB,
  SQL_ANSWERS,
} from '../../fixtures/released/cluster/contents.ts';
import { CHUNK_BYTES, lines } from '../../fixtures/released/contents.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { feitian } from '../../infra/feitian.ts';

/** Starts a stopped cluster that a released version has written (test/fixtures/released), with today's code. */
export function useReleasedCluster<Contents = Made>(archive: string): () => { cluster: TestCluster; made: Contents } {
  let cluster: TestCluster;
  let made: Contents;
  beforeAll(async () => {
    const place = await newTestDirectory();
    await unpackCluster(archive, place, await postgresUser());
    made = JSON.parse(await readFile(join(place, 'made.json'), 'utf8'));
    cluster = await openCluster({ dir: join(place, 'cluster'), monitoring: false, cpuPerNode: 2, memoryMiBPerNode: 2_048 });
  });
  afterAll(async () => {
    await cluster?.stop();
    if (cluster) await deleteClusterData(cluster.dir);
    await clearTestDirectories();
  });
  return () => ({ cluster, made });
}

export const releasedSuite = (released: ReturnType<typeof useReleasedCluster<Made>>) =>
  describe('a cluster of the released version', () => {
    let cluster: TestCluster;
    let made: Made;
    /** What each file must hold. */
    const files = new Map([
      ...[...RANDOM_FILES, [REOPENED.path, REOPENED.writes] as const].map(
        ([path, writes]) => [path, bytesAfter([...BASE, ...writes])] as const,
      ),
      [APPENDED.path, APPENDED.bytes],
    ]);

    const run = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await feitian(args, { FEITIAN_DIR: cluster.dir });
      expect(code, stderr).toBe(0);
      return stdout;
    };
    const rowsOf = async (database: string): Promise<string> => {
      const sql = postgres((await run('rds', 'url', database)).trim(), { max: 1 });
      const rows = await sql`select id, name from items order by id`.values().finally(() => sql.end());
      return rows.map((row) => `${row.join('|')}\n`).join('');
    };
    const expectFilesWhole = async (): Promise<void> => {
      for (const [path, bytes] of files) expect(await cluster.pangu.readFile(path), path).toEqual(bytes);
      expect(await run('fs', 'fsck', '--deep')).toContain('clean');
    };

    beforeAll(() => void ({ cluster, made } = released()));

    it('has its files and their clones, with whole replicas', async () => {
      for (const stat of made.stats) expect(await cluster.pangu.stat(stat.path)).toMatchObject(stat);
      await expectFilesWhole();
    });

    it('keeps a write to a file out of its clones', async () => {
      for (const [i, path] of [...RANDOM_FILES.keys(), REOPENED.path].entries()) {
        const [at, bytes] = [3 * CHUNK_BYTES + 1_000 * i, lines(`today ${i}`, 2_000)];
        const file = await cluster.pangu.open(path, 'r+');
        await file.pwrite(at, bytes);
        await file.close();
        bytes.copy(files.get(path)!, at);
      }
      await expectFilesWhole();
    });

    it('has its SQL tables and views, which can be changed', async () => {
      for (const [query, answer] of SQL_ANSWERS) expect(await run('sql', '--csv', '-e', query), query).toBe(answer);
      await run('sql', '-e', 'delete from sales where id = 2');
      expect(await run('sql', '--csv', '-e', 'select id from sales order by id')).toBe('id\n1\n3\n5\n');
    });

    it('has the items of its OTS table', async () => {
      const found = (await run('ots', 'query', 'carts', 'ann')).trim().split('\n');
      expect(found.map((line) => JSON.parse(line))).toEqual(ITEMS);
    });

    it('has its schedule, which can start its job', async () => {
      const { name, schedule, timezone } = SCHEDULED_JOB;
      const next = expect.arrayContaining([expect.stringMatching(/-02-29T02:15$/)]);
      expect(JSON.parse(await run('job', 'schedules', '--json'))).toMatchObject([
        { name, cron: schedule.cron, timezone, paused: false, next },
      ]);
      await run('job', 'schedules', 'run', name, '--wait');
    });

    it('runs its database, with the same address and rows', async () => {
      expect((await run('rds', 'url', 'shop')).trim()).toBe(made.databaseUrl.replace('postgres:', 'postgresql:'));
      await expect.poll(() => rowsOf('shop').catch(String), { timeout: 180_000 }).toBe(DATABASE_ROWS);
    });

    it('restores its database from the backups of the released version', async () => {
      await run('rds', 'restore', 'shop', 'copy', '--to', 'latest');
      expect(await rowsOf('copy')).toBe(DATABASE_ROWS);
    });
  });
