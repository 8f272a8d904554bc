import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { readClusterInfo } from '../../../infra/directory/cluster-file.ts';
import { isExpiryPaused } from '../../../infra/directory/restored-file.ts';
import { readRestoreState } from '../../../infra/hosts/backup/restore-state.ts';
import { preparePostgresHost } from '../../../infra/postgres/on-host.ts';
import { postgresUser } from '../../../infra/setup/postgres-user.ts';
import { prepareTemporalHost } from '../../../infra/temporal-server/on-host.ts';
import { unpackCluster } from '../../fixtures/released/cluster/archive.ts';
import { APPENDED, DATABASE_ROWS, SQL_ANSWERS } from '../../fixtures/released/cluster/contents.ts';
import { canCreateHosts, TestHosts } from '../../helpers/hosts.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import { writeSmallApp } from '../../helpers/small-app.ts';
import type { TestHost } from '../../helpers/test-host.ts';

const SIZE = ['--no-monitoring', '--cpu', '4', '--memory', '4096'];
const POLL = { timeout: 180_000, interval: 2_000 };
const NUMBERS = 1_000;

/** One set of data goes from a local cluster of the released version to a host, and from there to two other hosts. */
describe.skipIf(lacksRoot() || lacks('network namespaces', canCreateHosts()))('backups and hosts', { timeout: 600_000 }, () => {
  let hosts: TestHosts;
  let local: TestHost, first: TestHost, copy: TestHost, joiner: TestHost;
  let hasFailed = false;
  const at = (name: string): string => join(hosts.dir, name);

  const documentOf = async (job: { name: string }): Promise<string> => {
    await writeFile(at(`${job.name}.json`), JSON.stringify(job));
    return at(`${job.name}.json`);
  };
  const task = (script: string) => ({ instances: 1, run: { command: ['sh', '-c', script] } });
  const refusalOf = async (host: TestHost, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await host.run(args);
    expect(code, stdout).not.toBe(0);
    return stdout + stderr;
  };
  /** Starts a job whose first task ends, and whose second waits until its host has an interface named `go`. */
  const startJob = async (host: TestHost): Promise<void> => {
    const add = `echo waiting >&2; until grep -q ' go:' /proc/net/dev; do sleep 1; done; awk '{ sum += $1 } END { print sum, length(ENVIRON["TOKEN"]) }'`;
    const tasks = { count: task(`seq ${NUMBERS}`), add: { ...task(add), secrets: ['TOKEN'] } };
    const job = {
      name: 'sum',
      tasks,
      pipes: [
        { source: { accessPoint: 'count:output' }, destination: { accessPoint: 'add:input' }, shuffle: 'hash' },
        { source: { accessPoint: 'add:output' }, destination: { filePattern: 'pangu://local/sum/' } },
      ],
    };
    await host.feitian('job', 'submit', await documentOf(job), '--id', 'sum');
    await expect.poll(() => host.feitian('job', 'logs', 'sum'), POLL).toContain('waiting');
  };
  const expectData = async (host: TestHost): Promise<void> => {
    expect(await host.feitian('fs', 'cat', APPENDED.path)).toBe(APPENDED.bytes.toString());
    for (const [query, answer] of SQL_ANSWERS) expect(await host.feitian('sql', '--csv', '-e', query)).toBe(answer);
    expect(await host.feitian('ots', 'query', 'carts', 'ann')).toContain('Lyon');
    expect(await host.feitian('fs', 'fsck', '--deep')).toContain('clean');
  };

  beforeAll(async () => {
    await Promise.all([preparePostgresHost(), prepareTemporalHost()]);
    hosts = await TestHosts.create(4);
    [local, first, copy, joiner] = hosts.all as [TestHost, TestHost, TestHost, TestHost];
  }, 1_800_000);
  afterEach(({ task }) => {
    hasFailed ||= task.result?.state === 'fail';
  });
  afterAll(() => hosts?.remove({ keepsLogs: hasFailed }));

  it('backs up a local cluster with a running job', async () => {
    await unpackCluster('521353ed.tar.br', hosts.dir, await postgresUser());
    local.env.FEITIAN_DIR = at('cluster');
    await local.feitian('up', '--no-monitoring', '--together', '--cpu-per-node', '2', '--memory-per-node', '2048');
    await local.shell(`printf 0123456789 | ${process.execPath} ${local.program} secret set TOKEN`);
    await local.feitian('app', 'push', await writeSmallApp(at('hello')));
    await startJob(local);
    await local.feitian('backup', at('of-local'));
    await local.kill();
  });

  it('restores it on a host, and names what has not moved', async () => {
    await first.init(...SIZE, '--restore', at('of-local'));
    const told = await readFile(`${first.dir}.log`, 'utf8');
    expect(told).toContain('- the workflow sum (');
    expect(told).toContain('feitian job schedules resume leap-day');
    await expectData(first);
    expect(await first.feitian('status')).not.toContain('node-1');
    await first.feitian('restored', 'resume', '--all');
  });

  it('starts its app and its database there', async () => {
    await first.feitian('dayu', 'start', 'hello', '--wait');
    await first.feitian('rds', 'remove', 'shop', '--force');
    await first.feitian('rds', 'restore', 'shop', '--to', 'latest');
    const url = (await first.feitian('rds', 'url', 'shop')).trim();
    expect(await first.shell(`psql '${url}' -Atc 'select * from items order by id'`)).toBe(DATABASE_ROWS);
  });

  it('backs up the host with a running job and a schedule', async () => {
    const tick = { name: 'tick', schedule: { cron: '* * * * *' }, tasks: { t: task('true') }, pipes: [] };
    await writeFile(at('ann.env'), await first.feitian('key', 'create', 'ann', '--team', 'sales'));
    await first.shell(`. ${at('ann.env')}; ${process.execPath} ${first.program} job apply ${await documentOf(tick)}`);
    await startJob(first);
    expect(await refusalOf(first, 'backup', at('of-local'))).toContain('--take-over');
    await first.feitian('backup', at('of-host'), '--every', '24h');
    await expect.poll(() => first.feitian('backup', at('of-host'), '--list'), POLL).toContain('good');
  });

  it('verifies that backup, restores parts of it, and refuses what does not apply', async () => {
    expect(await first.feitian('backup', at('of-host'), '--verify')).toContain('all saved data can be restored');
    await first.feitian('restore', at('of-host'), '--file', APPENDED.path, '--to', at('file'));
    expect(await readFile(at('file'))).toEqual(APPENDED.bytes);
    expect(await first.feitian('restore', at('of-host'), '--table', 'pangu.inodes')).toContain('restored.pangu_inodes');
    const { url } = (await readClusterInfo(first.dir)).postgres;
    await first.shell(`PGPASSWORD=$(cat ${first.dir}/keys/postgres-password) psql '${url}' -c 'drop table restored.pangu_inodes'`);
    expect(await refusalOf(first, 'restore', at('of-host'), '--database')).toContain('--restore');
    expect(await refusalOf(first, 'restore', at('of-host'), '--dir', at('local-copy'))).toContain('--restore');
    expect(await refusalOf(first, 'archive', 'start', at('archive'))).toContain('--every');
    expect(await refusalOf(first, 'init', '--restore', at('of-host'))).toContain('already has a host');
  });

  it("restores it on a host that loses power meanwhile, and lets a host with the original's name join", async () => {
    await first.wipe();
    await first.shell(
      `nft 'add table ip watch; add set ip watch callers { type ipv4_addr . inet_service; flags dynamic; timeout 1h; }; add chain ip watch in { type filter hook input priority 0; }; add rule ip watch in ip saddr { ${copy.address}, ${joiner.address} } counter add @callers { ip saddr . th dport }'`,
    );
    const flags = [...SIZE, '--restore', at('of-host')];
    copy.init(...flags).catch(() => {});
    await expect.poll(() => existsSync(join(copy.dir, 'restoring', 'server.yaml')), POLL).toBe(true);
    await copy.kill();
    expect((await readRestoreState(copy.dir))?.done).toEqual(['postgres']);
    await copy.powerOn();
    expect(await refusalOf(copy, 'init')).toContain('was interrupted');
    await joiner.join(await copy.init(...flags), ...SIZE, '--host', first.name);
    await expectData(joiner);
  });

  it('keeps all work paused until the second host resumes it', async () => {
    expect(JSON.parse(await joiner.feitian('restored', '--json'))).toMatchObject({
      schedules: ['cluster-backup', 'job-leap-day', 'job-tick'].map((scheduleId) => ({ scheduleId })),
      workflows: expect.arrayContaining([expect.objectContaining({ workflowId: 'sum' })]),
      expiry: true,
    });
    expect(await isExpiryPaused(joiner.dir)).toBe(true);
    const ticks = async (): Promise<number> => new Set((await joiner.feitian('job', 'list')).match(/tick-\S+/g)).size;
    const before = await ticks();
    for (const host of [copy, joiner]) await host.shell('ip link add go type bridge');
    await joiner.feitian('restored', 'resume', '--all');
    await expect.poll(() => joiner.feitian('fs', 'cat', '/sum/part-*'), POLL).toBe(`${(NUMBERS * (NUMBERS + 1)) / 2} 10\n`);
    await expect.poll(() => isExpiryPaused(copy.dir), POLL).toBe(false);
    await expect.poll(ticks, POLL).toBeGreaterThan(before);
  });

  it("still runs a member's schedule with her key", async () => {
    await joiner.feitian('key', 'revoke', 'ann');
    await expect.poll(() => joiner.feitian('job', 'schedules'), POLL).toMatch(/tick.*paused/);
  });

  it("has brought the second host's Nuwa up to date from a snapshot", async () => {
    await expect.poll(() => readFile(join(joiner.dir, 'logs/nuwa.log'), 'utf8'), POLL).toContain('nuwa.snapshot.fetched');
  });

  it('has replicated the files, and has never called the original', async () => {
    await expect.poll(() => joiner.feitian('fs', 'locate', APPENDED.path), POLL).toContain(first.name);
    expect(await first.shell('nft list table ip watch')).toContain('packets 0 ');
  });

  it('backs up two hosts only into a directory that they share', async () => {
    await mkdir(at('own'));
    await joiner.shell(`mount -t tmpfs tmpfs ${at('own')}`);
    expect(await refusalOf(copy, 'backup', at('own'))).toContain('all control hosts must share');
    await joiner.feitian('backup', at('of-host'), '--take-over');
  });
});
