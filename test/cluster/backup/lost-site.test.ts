import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { deleteClusterData } from '../../../infra/cluster/launch.ts';
import { DPKG_OPTIONS } from '../../../infra/images/debian-recipe.ts';
import { runStatus } from '../../../infra/temporal/running-workflows.ts';
import { listenAt } from '../../../services/base/listen-at.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { Guests } from '../../../services/ecs/client.ts';
import { MAINTENANCE } from '../../../services/ecs/core/maintenance.ts';
import { probeNode } from '../../../services/ecs/probe-node.ts';
import { DatabaseRecords } from '../../../services/rds/client.ts';
import { REMOVED_KEEP_MS, REMOVED_PATH } from '../../../services/rds/contract.ts';
import { lines } from '../../fixtures/released/contents.ts';
import { openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { lacks } from '../../helpers/requirements.ts';
import { writeSmallApp } from '../../helpers/small-app.ts';
import { feitian } from '../../infra/feitian.ts';
import { until } from '../../services/rds/hosts.ts';
import { openMaintenanceRound } from '../../services/rds/maintenance-round.ts';

const noContainers = lacks('system containers (systemd-nspawn, as root)', !(await probeNode()).lacks.container);
const hasGuest = !noContainers && !lacks('mmdebstrap');

const SIZE = { monitoring: false, cpuPerNode: 4, memoryMiBPerNode: 4_096 };
const FILE = { path: '/books/long', bytes: lines('book', 3_000_000) };

/** A cluster is backed up while it works, is lost, and is restored into another directory. */
describe('a lost site', { timeout: 600_000 }, () => {
  let place: string;
  let dir: string;
  let cluster: TestCluster | undefined;
  let told: { restore: string; up: string };

  /** The world outside. Jobs and notifications call it, and it keeps their paths. Until `isOpen`, it answers 503, but for `/tick`. */
  const calls: string[] = [];
  let isOpen = false;
  let outside: string;
  const world = createServer(({ url }, response) => {
    calls.push(url!);
    response.writeHead(isOpen || url!.startsWith('/tick') ? 200 : 503).end();
  });

  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await feitian(args, { FEITIAN_DIR: dir });
    expect(code, `${args.join(' ')}: ${stderr}`).toBe(0);
    return stdout.trim();
  };
  const query = async (statement: string): Promise<unknown[]> => {
    const sql = postgres(await run('rds', 'url', 'shop'), { max: 1 });
    return [...(await sql.unsafe(statement).finally(() => sql.end()))];
  };
  /** A command that calls the world until it gets 200. */
  const calling = (path: string): string[] => [
    process.execPath,
    '-e',
    `const call = () => fetch(process.argv[1]).then((r) => r.ok || setTimeout(call, 200)); call()`,
    `${outside}${path}`,
  ];
  const job = (name: string, command: string[]) => ({ name, tasks: { t: { instances: 1, run: { command } } }, pipes: [] });

  /** The least Debian that accepts a login. FEITIAN_TEST_IMAGE names an earlier build instead. */
  async function buildImage(): Promise<string> {
    const tar = join(place, 'root.tar');
    const options = ['--variant=essential', '--include=systemd-sysv,openssh-server', ...DPKG_OPTIONS.map((each) => `--dpkgopt=${each}`)];
    await runProgram('mmdebstrap', [...options, 'bookworm', tar], { timeoutMs: 900_000 });
    return tar;
  }

  async function createGuest(): Promise<void> {
    await run('ecs', 'image', 'add', 'small', process.env.FEITIAN_TEST_IMAGE ?? (await buildImage()));
    await run('ecs', 'create', 'dev', '--image', 'small', '--container', '--disk', '1g');
  }

  async function createWork({ submit }: TestCluster): Promise<void> {
    const document = join(place, 'tick.json');
    await writeFile(document, JSON.stringify({ ...job('tick', calling('/tick/{date:HH.mm}')), schedule: { cron: '* * * * *' } }));
    await run('job', 'apply', document);
    await run('app', 'cron', 'hello', '@every 20s', '--', ...calling('/tick/of-app'));
    isOpen = true;
    await run('job', 'notify', `${outside}/notify`);
    isOpen = false;
    for (const name of ['pay', 'refund']) await submit(job(name, calling(`/${name}`)), name);
    await submit(job('fails', ['false']), 'fails');
    // The first call was the test message. The one about the failed job is refused, so it stays in the queue.
    await until('the message to be sent', async () => calls.filter((path) => path === '/notify').length > 1, 300_000);
    await until('the jobs to run', async () => calls.includes('/pay') && calls.includes('/refund'), 300_000);
  }

  async function createTable({ cluster: { info } }: TestCluster): Promise<void> {
    await run('ots', 'create', 'sessions', '--key', 'id');
    const key = JSON.parse(await run('key', 's3', 'create', 'shop', 'ots://local/:read,write,admin', '--json'));
    const dynamo = new DynamoDB({ endpoint: info.ots!.endpoint, region: 'local', credentials: key });
    await dynamo.updateTimeToLive({ TableName: 'sessions', TimeToLiveSpecification: { Enabled: true, AttributeName: 'ends' } });
    dynamo.destroy();
  }

  beforeAll(async () => {
    outside = `http://${await listenAt(world, '127.0.0.1:0')}`;
    place = await newTestDirectory();
    dir = join(place, 'original');
    cluster = await openCluster({ dir, nodes: 2, ...SIZE, env: { TEMPORAL_NAMESPACE: 'production' } });
    const original = cluster;
    const createApp = async () => await run('app', 'push', await writeSmallApp(join(place, 'hello')));
    await Promise.all([hasGuest && createGuest(), run('rds', 'create', 'shop'), createApp(), createTable(original)]);
    await createWork(original);
    await original.pangu.writeFile(FILE.path, FILE.bytes, { parents: true });
    if (hasGuest) await run('ecs', 'ssh', 'dev', '--', 'echo not synced >note');
    await query(`create table items as select 'committed just before the backup' as name`);
    await run('backup', join(place, 'backups'));

    await original.stop();
    cluster = undefined;
    await deleteClusterData(dir);
    [calls.length, isOpen] = [0, true];
    dir = join(place, 'copy');
    const restore = await run('restore', join(place, 'backups'));
    cluster = await openCluster({ dir, ...SIZE });
    told = { restore, up: (await feitian(['up', '--dir', dir])).stderr };
  }, 1_200_000);

  afterAll(async () => {
    await cluster?.stop();
    if (cluster) await deleteClusterData(dir);
    await clearTestDirectories();
    world.close();
  });

  it('names all that waits, with the command that starts it', async () => {
    const status = await run('status');
    for (const text of [told.restore, told.up, status]) {
      expect(text).toContain(`feitian job schedules resume tick --dir ${dir}`);
      for (const id of ['cron-hello-', 'pay ', 'refund ', 'expiry ']) expect(text).toContain(`feitian restored resume ${id}`);
    }
    for (const text of [told.up, status]) {
      expect(text).toContain('feitian dayu start hello');
      expect(text).toContain('it is a database');
      if (hasGuest) expect(text).toContain('feitian ecs start dev');
    }
    expect(await run('app', 'cron', 'ls')).toContain('paused');
  });

  it('runs nothing by itself, also while the node of a guest is down', async () => {
    const { temporal, cluster: handle } = cluster!;
    await run('ots', 'put', 'sessions', JSON.stringify({ id: 'expired', ends: Math.floor(Date.now() / 1_000) - 60 }));
    const node = hasGuest ? (await new Guests(cluster!.nuwa).get('dev')).node! : 'node-1';
    await handle.holdNode(node);
    // There is no event for what does not happen. This is time for the node's session to expire, and for a failover to begin.
    await delay(MAINTENANCE.failOver.afterMs + 25_000);
    await handle.releaseNode(node);

    const { at } = JSON.parse(await readFile(join(dir, 'restored.json'), 'utf8'));
    const started: string[] = [];
    for await (const { type } of temporal.workflow.list({ query: `StartTime > '${at}'` })) started.push(type);
    expect(started.filter((type) => type !== 'panguRepair')).toEqual([]);
    expect(calls).toEqual([]);
    const { events } = await temporal.workflow.getHandle('pay').fetchHistory();
    const sincePause = events!.slice(events!.findIndex((event) => event.workflowExecutionPausedEventAttributes));
    expect(sincePause.map((event) => event.workflowExecutionSignaledEventAttributes?.signalName)).not.toContain('resync');
  });

  it('has all its data', async () => {
    expect(await cluster!.pangu.readFile(FILE.path)).toEqual(FILE.bytes);
    const restoreDatabase = async (): Promise<void> => {
      await run('rds', 'remove', 'shop', '--force');
      await run('rds', 'restore', 'shop', '--to', 'latest');
    };
    await Promise.all([restoreDatabase(), run('dayu', 'start', 'hello', '--wait'), hasGuest && run('ecs', 'start', 'dev')]);
    expect(await query('select name from items')).toEqual([{ name: 'committed just before the backup' }]);
    expect(JSON.parse(await run('app', 'ls', '--json'))).toMatchObject([
      { app: 'hello', version: 'v1', processes: { web: { healthy: 1 } } },
    ]);
    if (hasGuest) expect(await run('ecs', 'ssh', 'dev', '--', 'cat note')).toBe('not synced');
    expect(calls).toEqual([]);
  });

  it('continues one job and ends another, as the operator chooses', async () => {
    const { temporal, submit } = cluster!;
    expect(await run('job', 'status', 'pay')).toContain('feitian restored');
    await resultOf(await submit(job('new', ['true'])));
    await run('job', 'cancel', 'refund');
    await run('job', 'resume', 'pay');
    await resultOf(temporal.workflow.getHandle('pay'));
    expect(await runStatus(temporal, 'refund')).toBe('TERMINATED');
    expect([...new Set(calls)]).toEqual(['/pay']);
  });

  it('resumes a schedule without the times that it has missed, and then all the rest', async () => {
    const { temporal } = cluster!;
    expect(await run('ots', 'get', 'sessions', 'expired')).toContain('expired');
    const resumedAtMs = Date.now();
    await run('job', 'schedules', 'resume', 'tick');
    await run('restored', 'resume', '--all');
    expect(await run('restored')).toBe('nothing is paused by a restore');
    await expect.poll(() => calls, { timeout: 120_000 }).toContain('/tick/of-app');
    const { info, state } = await temporal.schedule.getHandle('job-tick').describe();
    expect(state.paused).toBe(false);
    expect(info.recentActions.filter(({ scheduledAt }) => scheduledAt.getTime() < resumedAtMs)).toEqual([]);
    await expect.poll(() => run('ots', 'query', 'sessions', 'expired'), { timeout: 120_000, interval: 2_000 }).toBe('');
  });

  it("never deletes the backups that the original's databases have outside", async () => {
    const { member, round } = await openMaintenanceRound(cluster!);
    onTestFinished(() => member.leave());
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('FEITIAN_DIR', dir);
    const records = new DatabaseRecords(member.nuwa);
    const removed = { ...(await records.removed())[0]!, backups: join(place, 'outside') };
    await member.nuwa.set(`${REMOVED_PATH}/${removed.id}`, Buffer.from(JSON.stringify(removed)));
    const store = join(removed.backups, removed.id);
    await mkdir(store, { recursive: true });
    await writeFile(join(store, 'backup.json'), '{}');
    await round(Date.now() + REMOVED_KEEP_MS + 1_000);
    expect(await records.removed()).toEqual([]);
    expect(await readdir(store)).toEqual(['backup.json']);
  });
});
