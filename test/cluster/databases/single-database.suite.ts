import { execFileSync } from 'node:child_process';
import { readdir, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { beforeAll, describe, expect, test } from 'vitest';
import type { Address } from '../../../infra/cli/rds/address.ts';
import { clusterLayoutOf } from '../../../infra/directory/layout.ts';
import { postgresPrograms } from '../../../infra/setup/postgres.ts';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import { REMOVED_KEEP_MS } from '../../../services/rds/contract.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { lacks } from '../../helpers/requirements.ts';
import { feitian } from '../../infra/feitian.ts';
import { commandsOf } from '../../services/rds/commands.ts';
import { until } from '../../services/rds/hosts.ts';
import { openMaintenanceRound } from '../../services/rds/maintenance-round.ts';
import { query, Writers } from '../../services/rds/writers.ts';

export const singleDatabaseSuite = (cluster: () => TestCluster) =>
  describe('a database of one instance', () => {
    const { rds, refused, status } = commandsOf(cluster);
    let address: Address;
    let url: string;
    let earlyWarning: string;
    const answers = (at = url) => until('an answer', () => query(at, 'select 1'));

    beforeAll(async () => {
      const creating = rds('create', 'solo', '--disk', '512MiB', '--json');
      await until('its record', () => new DatabaseRecords(cluster().nuwa).get('solo'));
      earlyWarning = (await feitian(['rds', 'url', 'solo', '--dir', cluster().dir])).stderr;
      address = JSON.parse(await creating);
      url = address.url;
      await query(url, 'create table rows (id int primary key)');
    });

    test('warns that its address does not work yet while it is being created', () => {
      expect(earlyWarning).toContain('solo refuses connections, because its state is "creating"');
    });

    test('has both addresses, a file with its password, and a backup that was restored as a trial', async () => {
      expect(url).toMatch(/^postgresql:\/\/solo:[0-9a-f]{40}@127\.0\.0\.1:\d+\/solo$/);
      expect(await readFile(address.passwordFile, 'utf8')).toBe(new URL(url).password);
      expect((await stat(address.passwordFile)).mode & 0o777).toBe(0o600);
      expect(await query(address.readUrl, `select upper('é') as letter, rolsuper from pg_roles where rolname = user`)).toEqual([
        { letter: 'É', rolsuper: false },
      ]);
      const { state, instances } = await status('solo');
      expect(state).toBe('ready');
      expect(instances[0]!.backups).toMatchObject({ moments: [{}], check: { atMs: expect.any(Number) } });
      expect(instances[0]!.backups!.check!.problem).toBeUndefined();
    });

    test('refuses what it cannot do, and changes nothing', async () => {
      const before = (await status('solo')).record;
      expect(await refused('create', 'solo')).toContain('there is a database solo already');
      expect(await refused('create', 'other', '--memory', '1TiB')).toContain('NoRoom');
      expect(await refused('create', 'other', '--port', String(before.readPort))).toContain('leads to');
      expect(await refused('set', 'solo', 'work_mem=much')).toContain('InvalidParameter: invalid value for parameter "work_mem": "much"');
      expect(await refused('set', 'solo', 'fsync=off')).toContain('fsync is set by Feitian');
      expect(await refused('switchover', 'solo')).toContain('solo has no standby');
      expect(await refused('restore', 'solo', '--to', '2001-01-01')).toContain('cannot be restored');
      await query(url, 'create unlogged table cache as select 1 as n');
      expect(await refused('set', 'solo', '--leave', before.nodes[0]!)).toContain('would empty its unlogged tables: solo.public.cache');
      await query(url, 'drop table cache');
      expect((await status('solo')).record).toEqual(before);
      expect(JSON.parse(await rds('ls', '--json'))).toHaveLength(1);
      const shrink = await feitian(['dayu', 'shrink', before.nodes[0]!, '--wait', '--dir', cluster().dir]);
      expect(shrink.stderr).toContain(`move it first: feitian rds set solo --leave ${before.nodes[0]}`);
    });

    test('gets its old parameters back if it cannot start with the new ones', async () => {
      expect(await refused('set', 'solo', 'shared_preload_libraries=no_such_library')).toContain('no_such_library');
      expect(await query(await rds('url', 'solo', '--user', 'postgres'), 'show shared_preload_libraries')).toEqual([
        { shared_preload_libraries: '' },
      ]);
    });

    test('takes back a setting of alter system with which it could not start, and says so', async () => {
      const admin = await rds('url', 'solo', '--user', 'postgres');
      await query(admin, `alter system set shared_preload_libraries = 'misspelled'`);
      await expect
        .poll(async () => (await status('solo')).problems)
        .toMatchObject([{ problem: expect.stringContaining('was taken back') }]);
      expect(await rds('restart', 'solo')).toMatch(/"alter system set shared_preload_libraries" was taken back.*misspelled/);
      expect((await status('solo')).state).toBe('ready');
    });

    test('loses no row when its node is killed, and never starts without its files', async () => {
      const writers = new Writers(url);
      const { id, nodes } = (await status('solo')).record;
      await until('rows', async () => writers.confirmed.length > 10);
      await cluster().cluster.holdNode(nodes[0]!);
      const files = join(clusterLayoutOf(cluster().dir).dataOf('tubo', nodes[0]!), 'services/rds-solo/volumes/postgres/1/data', id, '18');
      await until('the end of Postgres', async () => !execFileSync('ps', ['-eo', 'args'], { encoding: 'utf8' }).includes('postgres: solo'));
      await rename(files, `${files}-away`);
      await cluster().cluster.releaseNode(nodes[0]!);
      await expect.poll(async () => JSON.stringify((await status('solo')).problems)).toContain('its files are not in');
      await rename(`${files}-away`, files);
      await answers();
      await writers.stop();
      expect(await writers.lost()).toEqual([]);
    });

    test('is restored to a second before a table was dropped, under load', async () => {
      await query(url, 'create table precious as select generate_series(1, 1000) as n');
      const subscribe = `create subscription news connection 'host=/nowhere' publication news with (connect = false)`;
      const admin = await rds('url', 'solo', '--user', 'postgres');
      for (const statement of [subscribe, 'alter subscription news enable']) await query(admin, statement);
      const writers = new Writers(url);
      await until('rows', async () => writers.confirmed.length > 10);
      const before = writers.confirmed.map(({ id }) => id);
      const moment = new Date(Date.now() + 1).toISOString();
      await delay(50); // for the clock, which must pass the timestamp
      const [{ last }] = (await query(url, 'select max(id) + 1 as last from rows')) as [{ last: number }];
      await until('a second', async () => Date.now() > Date.parse(moment) + 1_000);
      await query(url, 'drop table precious');
      const copy = await rds('restore', 'solo', '--to', moment);
      await writers.stop();

      expect(copy).toMatch(/^postgresql:\/\/solo-restored:.*\/solo-restored$/);
      expect(await query(copy, 'select count(*)::int from precious')).toEqual([{ count: 1000 }]);
      expect(await query(copy, 'select subenabled from pg_subscription')).toEqual([{ subenabled: false }]);
      await query(admin, 'alter subscription news disable');
      const ids = (await query(copy, 'select id from rows')).map(({ id }) => id);
      expect(ids).toEqual(expect.arrayContaining(before));
      expect(Math.max(...ids)).toBeLessThanOrEqual(last);
      await expect(query(copy.replace(new URL(copy).password, new URL(url).password), 'select 1')).rejects.toThrow(
        'password authentication failed',
      );
    });

    test('comes back at its address after it was removed, until its backups expire', async () => {
      const copy = await rds('url', 'solo-restored');
      await query(copy, 'insert into precious values (0)');
      await rds('remove', 'solo-restored');
      expect(await rds('restore', 'solo-restored', '--to', 'latest')).toBe(copy);
      expect(await query(copy, 'select count(*)::int from precious')).toEqual([{ count: 1001 }]);

      // As a removal leaves it that was terminated after the last backup.
      const { member, round } = await openMaintenanceRound(cluster());
      const records = new DatabaseRecords(member.nuwa);
      await records.change('solo-restored', { state: 'removing' });
      expect(await refused('restart', 'solo-restored')).toContain('finish it: feitian rds remove solo-restored');
      expect(await rds('remove', 'solo-restored')).toContain('solo-restored is removed. Until');

      await round(Date.now() + REMOVED_KEEP_MS - 3_600_000);
      const removed = await records.removed();
      expect(removed).toHaveLength(2);
      await round(Date.now() + REMOVED_KEEP_MS + 1_000);
      expect(await records.removed()).toEqual([]);
      await expect(cluster().pangu.stat(`/.rds/${removed[0]!.id}`)).rejects.toThrow('ENOENT');
      await member.leave();
    });

    test('stays with its build of Postgres until it is upgraded', async ({ skip }) => {
      const [brought, before] = [dirname((await postgresPrograms()).postgres), await status('solo')];
      const { id, nodes, build } = before.record;
      const home = join(clusterLayoutOf(cluster().dir).dataOf('tubo', nodes[0]!), 'services/rds-solo/volumes/postgres/1/data', id);
      // As if it had been made before a newer one was installed.
      await writeFile(join(home, 'build.json'), JSON.stringify({ build, bin: brought }));
      await rds('restart', 'solo');
      const minor = async (): Promise<number> => Number((await query(url, 'show server_version_num'))[0]!.server_version_num);
      const old = await minor();
      skip(lacks('a newer minor version of Postgres', !(await rds('upgrade', 'solo')).includes('the newest')));
      expect(await minor()).toBeGreaterThan(old);
    });

    test('gives each user its access, and ends that of an old password', async () => {
      const reader = await rds('user', 'add', 'solo', 'report', '--access', 'read');
      const writer = await rds('user', 'add', 'solo', 'importer');
      await query(writer, 'create table imported (n int)');
      await query(url, 'insert into imported values (1)');
      expect(await query(reader, 'select n from imported')).toEqual([{ n: 1 }]);
      await expect(query(reader, 'delete from imported')).rejects.toThrow('permission denied');
      expect(await refused('user', 'add', 'solo', 'report')).toContain('has the user report already');
      expect(await rds('psql', 'solo', '-At', '-c', 'select 1', '--user', 'report', '-c', 'select user')).toBe('1\nreport');
      expect(await rds('psql', 'solo', '-U', 'report', '-Atc', 'select user')).toBe('report');
      expect(await refused('psql', '-c', 'select 1', 'solo')).toContain('put the name of the database first');
      const again = await rds('user', 'password', 'solo', 'report');
      await expect(query(reader, 'select 1')).rejects.toThrow('password authentication failed');
      await answers(again);
      await rds('user', 'remove', 'solo', 'importer');
      await expect(query(writer, 'select 1')).rejects.toThrow('password authentication failed');
      expect(await query(url, 'select n from imported')).toEqual([{ n: 1 }]);
    });

    // zalando/postgres-operator#1061
    test('keeps only so much log for a slot that nobody reads', async () => {
      const admin = await rds('url', 'solo', '--user', 'postgres');
      await query(
        await rds('user', 'add', 'solo', 'capture', '--access', 'replication'),
        `select pg_create_logical_replication_slot('unread', 'pgoutput')`,
      );
      // More log than the limit of the disk.
      for (let i = 0; i < 36; i++)
        await query(admin, `insert into imported values (2); select pg_switch_wal(); ${i % 3 === 0 ? 'checkpoint' : ''}`);
      // The archive may be behind. Only a checkpoint after it has caught up frees that log.
      await expect
        .poll(async () => (await query(admin, 'checkpoint').then(() => status('solo'))).problems, { timeout: 180_000, interval: 1_000 })
        .toMatchObject([{ problem: 'the replication slot unread has lost its log' }]);
      await query(url, 'insert into imported values (3)');
      await query(admin, `select pg_drop_replication_slot('unread')`);
    });

    test('refuses writes near its limit, and takes them again when there is space', async () => {
      await query(url, 'create unlogged table filler (text text); alter table filler alter text set storage plain');
      const fill = () => query(url, `insert into filler select repeat('x', 4000) from generate_series(1, 3000)`);
      const isRefused = async (): Promise<boolean> =>
        String(await fill().catch(String)).includes('cannot execute INSERT in a read-only transaction');
      // The first refusal may end again, when a checkpoint has freed log.
      const { problems } = await until('a refusal that lasts', async () => {
        if (!(await isRefused())) return false;
        const found = await status('solo');
        return found.state === 'down' && (await isRefused()) && found;
      });
      expect(problems).toMatchObject([{ problem: expect.stringContaining('so it refuses writes') }]);
      await query(url, 'begin read write; drop table filler; commit');
      await until('writes', () => query(url, 'insert into imported values (4)'));
    });

    test('has its passwords in no history, log or command line', async () => {
      const passwords = [new URL(url).password, new URL(await rds('url', 'solo', '--user', 'postgres')).password, 'typed-by-hand'];
      await expect(query(url, `alter role nobody\npassword\n'typed-by-hand'`)).rejects.toThrow();
      await expect.poll(() => rds('logs', 'solo')).toContain('[the rest is hidden]');
      const { temporal, dir } = cluster();
      const texts = [execFileSync('ps', ['-eww', '-o', 'args'], { encoding: 'utf8' }), await rds('status', 'solo', '--json')];
      for await (const { workflowId, runId } of temporal.workflow.list()) {
        const history = await temporal.workflow.getHandle(workflowId, runId).fetchHistory();
        texts.push(JSON.stringify(history.events).replaceAll(/"data":"([^"]*)"/g, (_, data) => Buffer.from(data, 'base64').toString()));
      }
      expect(texts.join()).toContain('"database":"solo"');
      for (const name of await readdir(dir, { recursive: true }))
        if (name.endsWith('.log')) texts.push(await readFile(join(dir, name), 'latin1').catch(() => ''));
      expect(passwords.filter((password) => texts.some((text) => text.includes(password)))).toEqual([]);
    });
  });
