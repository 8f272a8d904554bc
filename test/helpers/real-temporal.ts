/** Production Temporal servers for a local test cluster, in place of its development server. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ClusterHandle } from '../../infra/cluster/launch.ts';
import { checkFrontend } from '../../infra/temporal-server/health.ts';
import { withSql } from '../../infra/temporal-server/setup-lock.ts';
import { PORTS } from '../../services/hosts/contract.ts';
import { COMMAND } from '../infra/feitian.ts';
import { eventually } from './eventually.ts';
import { type TestPostgres, withPostgres } from './postgres.ts';

/** Each server gets a loopback address of its own, so the ports can be fixed. Linux only. */
export const newLoopback = (): string => `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`;

/** The default of 100 connections is too few for several servers. */
export async function withTemporalPostgres(options?: { durable: boolean }): Promise<TestPostgres> {
  const postgres = await withPostgres(options);
  await withSql(postgres.url, (sql) => sql`alter system set max_connections = 500`);
  await postgres.kill();
  await postgres.start();
  return postgres;
}

export interface TemporalRole {
  child: ChildProcess;
  /** The pids of the servers that the role has started so far. */
  serverPids: number[];
  ready: Promise<void>;
  kill(): Promise<void>;
}

/** Runs `feitian run temporal`, which ends with this process at the latest. */
export function runTemporalRole(env: Record<string, string>): TemporalRole {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', process.execPath, COMMAND, 'run', 'temporal', '--insecure'], {
    env: { ...process.env, FEITIAN_LOG_LEVEL: 'info', ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
    // Linux shares the CPU between sessions, and each process of a cluster has its own.
    detached: true,
  });
  const exited = once(child, 'exit');
  const serverPids: number[] = [];
  const ready = new Promise<void>((resolve, reject) => {
    createInterface(child.stdout).on('line', (line) => {
      if (line.includes('"temporal.serving"')) serverPids.push(JSON.parse(line).serverPid);
      if (/"temporal\.(restarting|wedged|split|start_delayed)"/.test(line)) console.error(line);
      if (line.includes('"role.ready"')) resolve();
    });
    void exited.then(() => reject(new Error('the role temporal ended before it was ready')));
  });
  ready.catch(() => {});
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  return { child, serverPids, ready, kill };
}

export interface RealTemporal {
  /** Makes a cluster use the first server. The second one has half of the shards and task queues. */
  env: Record<string, string>;
  databaseUrl: string;
  /** For benchmarks. */
  processes: { role: string; pid: number }[];
  /** Makes `kill('temporal')` kill both servers, which their roles restart. */
  attach(cluster: ClusterHandle): ClusterHandle;
  stop(): Promise<void>;
}

/** Starts two servers without TLS, on a Postgres of their own that syncs its commits. */
export async function startRealTemporal(): Promise<RealTemporal> {
  const postgres = await withTemporalPostgres({ durable: true });
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-temporal-'));
  const hosts = [newLoopback(), newLoopback()];
  const roles = hosts.map((host) =>
    runTemporalRole({
      FEITIAN_DATABASE_URL: postgres.url,
      FEITIAN_DATA: join(dir, host),
      FEITIAN_TEMPORAL_LISTEN: `${host}:${PORTS.temporal}`,
      FEITIAN_TEMPORAL_UI_LISTEN: `${host}:${PORTS.temporalUi}`,
    }),
  );
  const address = `${hosts[0]}:${PORTS.temporal}`;
  const awaitRing = (): Promise<void> =>
    eventually(async () => {
      if ((await checkFrontend(address, undefined)).ring.length < hosts.length) throw new Error('the Temporal servers are not in one ring');
    });
  await Promise.all(roles.map(({ ready }) => ready));
  await awaitRing();
  const [postmaster] = await withSql(postgres.url, (sql) => sql`select split_part(pg_read_file('postmaster.pid'), chr(10), 1)::int as pid`);
  return {
    env: { TEMPORAL_ADDRESS: address, FEITIAN_TEMPORAL_UI: `http://${hosts[0]}:${PORTS.temporalUi}` },
    databaseUrl: postgres.url,
    processes: [
      ...roles.map(({ child }) => ({ role: 'temporal', pid: child.pid! })),
      { role: "Temporal's Postgres", pid: postmaster!.pid },
    ],
    attach: (cluster) => ({
      ...cluster,
      async kill(role, of) {
        if (role !== 'temporal') return await cluster.kill(role, of);
        const pids = roles.map(({ serverPids }) => serverPids.at(-1)!);
        for (const pid of pids) process.kill(pid, 'SIGKILL');
        return { pid: pids[0] };
      },
      async awaitRestart(role, of, pid) {
        if (role !== 'temporal') return await cluster.awaitRestart(role, of, pid);
        await awaitRing();
        return { role, state: 'ready', restarts: 1, log: '' };
      },
    }),
    async stop() {
      await Promise.all(roles.map(({ kill }) => kill()));
      await postgres.stop();
      await rm(dir, { recursive: true, force: true });
    },
  };
}
