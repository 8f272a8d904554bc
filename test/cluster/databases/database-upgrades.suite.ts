import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { commandsOf } from '../../services/rds/commands.ts';
import { until } from '../../services/rds/hosts.ts';
import { query, Writers } from '../../services/rds/writers.ts';

export const databaseUpgradesSuite = (cluster: () => TestCluster) =>
  describe.skipIf(lacks('micromamba'))('a major upgrade', { timeout: 900_000 }, () => {
    const { rds, refused, status } = commandsOf(cluster);
    let url: string;
    let writers: Writers;
    const version = async (): Promise<number> => Number.parseInt((await query(url, 'show server_version'))[0]!.server_version, 10);
    const versionsOnDisk = async (): Promise<string[]> => {
      const { id, nodes } = (await status('aged')).record;
      const volumes = nodes.map((node) => join(clusterLayoutOf(cluster().dir).dataOf('tubo', node), 'services/rds-aged/volumes/postgres'));
      const homes = await Promise.all(volumes.map(async (each) => readdir(join(each, (await readdir(each))[0]!, 'data', id))));
      return homes.flat().filter((name) => /^\d/.test(name));
    };
    const writesAgain = (sinceMs = performance.now()) => until('writes', async () => writers.hasWrittenSince(sinceMs));

    beforeAll(async () => {
      url = await rds('create', 'aged', '--version', '17', '--instances', '2');
      await query(url, 'create table rows (id int primary key)');
      writers = new Writers(url);
      return () => writers.stop();
    }, 900_000);

    test('is refused while the database runs, if pg_upgrade finds something in its way', async () => {
      await query(url, 'create table odd (function regproc)');
      const [before] = await query(url, 'select pg_postmaster_start_time()');
      expect(await refused('upgrade', 'aged', '--version', '18')).toMatch(/aged stays on Postgres 17.*public\.odd\.function/s);
      expect(await query(url, 'select pg_postmaster_start_time()')).toEqual([before]);
      await query(url, 'drop table odd');
    });

    // cloudnative-pg/cloudnative-pg#9128
    test('returns to the old version if it fails half way', async () => {
      // Version 18 lacks this column, which pg_upgrade notices only when it makes the view.
      await query(url, 'create view writes as select wal_write from pg_stat_wal');
      expect(await refused('upgrade', 'aged', '--version', '18')).toMatch(
        /aged stays on Postgres 17, with all its data. pg_upgrade failed: column "wal_write" does not exist, at VIEW writes. Change or drop/,
      );
      await writesAgain();
      expect([await version(), await writers.lost(), (await status('aged')).state]).toEqual([17, [], 'ready']);
      await expect.poll(versionsOnDisk).toEqual(['17', '17']);
      await query(url, 'drop view writes');
    });

    test('keeps every row, and deletes the old files at the end', async () => {
      expect(await rds('upgrade', 'aged', '--version', '18')).toMatch(/^aged runs Postgres 18\.\d+$/);
      await writesAgain();
      expect([await version(), await writers.lost(), (await status('aged')).state]).toEqual([18, [], 'ready']);
      await expect.poll(versionsOnDisk).toEqual(['18', '18']);
      expect(await rds('upgrade', 'aged')).toContain('the newest that its nodes have');
    });

    test('is followed by a restart of one instance after the other, which loses no row', async () => {
      const { primary } = await status('aged');
      await rds('set', 'aged', 'max_connections=50');
      await writesAgain();
      expect(await query(url, 'show max_connections')).toEqual([{ max_connections: '50' }]);
      const after = await status('aged');
      expect([after.state, after.primary === primary, await writers.lost()]).toEqual(['ready', false, []]);
    });
  });
