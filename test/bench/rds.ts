import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chown, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import pg from 'pg';
import { databasePrograms } from '../../infra/setup/database-programs.ts';
import { runInstaller } from '../../infra/setup/install-once.ts';
import { freePort } from '../../infra/setup/ports.ts';
import { runProgram, type UserIds } from '../../services/base/run-program.ts';
import { SIZE_DEFAULT } from '../../services/rds/contract.ts';
import { settingsOf } from '../../services/rds/core/postgres-settings.ts';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';
import { isInstalled } from '../helpers/programs.ts';
import { feitian } from '../infra/feitian.ts';
import { until } from '../services/rds/hosts.ts';
import { isBypassed, query } from '../services/rds/writers.ts';
import type { BenchOptions, Row } from './main.ts';

/**
 * pgbench against a database at its address, in turns with the same build of Postgres without Feitian: one instance alone, three with Patroni on etcd (which must
 * be on PATH). The peers have the same memory, but archive nothing and are reached directly.
 *
 * The part `address` compares the ways to one and the same Postgres.
 */
const CLIENTS = 8;
const SCALE = 10;
const WORKLOADS = { 'TPC-B': [], 'only reads': ['--select-only'] };

interface Peer {
  bin: string;
  runAs: UserIds | undefined;
  directory: string;
  processes: ChildProcess[];
}

interface Turns {
  instances: string;
  rounds: number;
  seconds: number;
  say: BenchOptions['say'];
}

/** Bound apps and jobs get `address`. `read` always leads through the router's process. */
type Urls = Record<'address' | 'read' | 'direct', string>;

export async function run({ quick, say, rounds = quick ? 1 : 3, only = 'address,1,3' }: BenchOptions): Promise<Row[]> {
  const programs = databasePrograms('this machine');
  const [{ bin }, runAs] = [await programs.postgres({ version: 18, tools: true }), await programs.runAs()];
  const cluster = await openCluster({ nodes: 3, racks: 3 });
  const rows: Row[] = [];
  try {
    for (const part of only.split(',')) {
      const instances = part === 'address' ? '1' : part;
      const turns = { instances, rounds, seconds: quick ? 5 : 10, say };
      if (instances === '3' && !isInstalled('etcd')) {
        console.warn('skipped: three instances beside Patroni on etcd, since etcd is not on PATH');
        continue;
      }
      const peer = { bin, runAs, directory: await mkdtemp('/tmp/feitian-bench-'), processes: [] };
      if (runAs) await chown(peer.directory, runAs.uid, runAs.gid);
      try {
        const urls = await create(cluster, instances);
        const startPeer = instances === '1' ? startPostgres : startPatroni;
        if (part === 'address') rows.push(await compareAddresses(peer, urls, turns));
        else rows.push(...(await compare(bin, { ...urls, peer: await startPeer(peer) }, turns)));
      } finally {
        await stop(peer);
        await feitian(['rds', 'remove', `bench-${instances}`, '--dir', cluster.dir]);
      }
    }
  } finally {
    await cluster.stop();
  }
  return rows;
}

async function create({ dir }: TestCluster, instances: string): Promise<Urls> {
  const rds = async (verb: string, ...args: string[]): Promise<{ url: string; readUrl: string }> => {
    const { code, stdout, stderr } = await feitian(['rds', verb, `bench-${instances}`, ...args, '--json', '--dir', dir]);
    if (code !== 0) throw new Error(stderr);
    return JSON.parse(stdout);
  };
  const { url, readUrl } = await rds('create', '--instances', instances);
  // Only the first instance, which is the primary.
  return { address: url, read: readUrl, direct: (await rds('url', '--direct')).url.replace(/,[^/]+/, '') };
}

async function pgbench(bin: string, url: string, args: readonly string[]): Promise<number> {
  const { stdout } = await runProgram(`${bin}/pgbench`, args, { timeoutMs: 600_000, env: environmentOf(url) });
  return Number(/^tps = ([\d.]+)/m.exec(stdout)?.[1]);
}

const initialize = (bin: string, url: string): Promise<number> => pgbench(bin, url, ['--initialize', '--quiet', `--scale=${SCALE}`]);

/** Runs a workload at each URL in turns, in alternating order. @returns a function for the median of a figure over the rounds */
async function measure<Name extends string>(
  bin: string,
  urls: Record<Name, string>,
  workload: keyof typeof WORKLOADS,
  { instances, rounds, seconds, say }: Turns,
) {
  const names = Object.keys(urls) as Name[];
  const all: Record<Name, number>[] = [];
  // The first round only warms up.
  for (let round = 0; round <= rounds; round++) {
    const measured = {} as Record<Name, number>;
    for (const name of names.reverse())
      measured[name] = await pgbench(bin, urls[name], [
        ...WORKLOADS[workload],
        `--client=${CLIENTS}`,
        `--time=${round === 0 ? 3 : seconds}`,
      ]);
    say(`${instances} instances, ${workload}: ${JSON.stringify(measured)}`);
    if (round > 0) all.push(measured);
  }
  return (of: (measured: Record<Name, number>) => number): number => all.map(of).sort((a, b) => a - b)[Math.floor(all.length / 2)]!;
}

async function compareAddresses(peer: Peer, { address, read, direct }: Urls, turns: Turns): Promise<Row> {
  await initialize(peer.bin, address);
  const client = new pg.Client(address);
  await client.connect();
  const forwarder = (await isBypassed(client).finally(() => client.end())) ? 'the kernel' : 'the router';
  const urls: Record<string, string> = { 'bound address': address, direct, "router's process": read };
  if (isInstalled('haproxy')) urls.haproxy = await startHaproxy(peer, direct);
  else console.warn('skipped: haproxy, since it is not on PATH');
  const median = await measure(peer.bin, urls, 'only reads', turns);
  const figures: Row['figures'] = { 'bound address is forwarded by': forwarder };
  for (const name of Object.keys(urls)) {
    figures[`${name}, transactions/s`] = median((measured) => measured[name]!);
    if (name !== 'direct') figures[`${name} to direct`] = median((measured) => measured[name]! / measured.direct!);
  }
  return { what: `only reads, ${CLIENTS} clients, the ways to one Postgres; medians`, figures };
}

async function compare(bin: string, { read: _read, ...urls }: Urls & { peer: string }, turns: Turns): Promise<Row[]> {
  for (const url of [urls.address, urls.peer]) await initialize(bin, url);
  const rows: Row[] = [];
  for (const workload of ['TPC-B', 'only reads'] as const) {
    const median = await measure(bin, urls, workload, turns);
    rows.push({
      what: `${workload}, ${CLIENTS} clients, instances: ${turns.instances}; medians`,
      figures: {
        'Feitian, transactions/s': median(({ address }) => address),
        'peer, transactions/s': median(({ peer }) => peer),
        'Feitian to peer': median(({ address, peer }) => address / peer),
        'the same with --direct': median(({ direct, peer }) => direct / peer),
      },
    });
  }
  return rows;
}

function environmentOf(url: string): Record<string, string> {
  const { hostname, port, username, password, pathname } = new URL(url);
  return { PGHOST: hostname, PGPORT: port, PGUSER: username, PGPASSWORD: password, PGDATABASE: pathname.slice(1) };
}

const { shared_buffers, max_wal_size } = settingsOf({ ...SIZE_DEFAULT, parameters: {} });
const urlAt = (port: number): string => `postgres://postgres@127.0.0.1:${port}/postgres`;

function start({ directory, runAs, processes }: Peer, [command, ...args]: string[], env: Record<string, string> = {}): void {
  processes.unshift(spawn(command!, args, { cwd: directory, env: { PATH: process.env.PATH, ...env }, stdio: 'ignore', ...runAs }));
}

async function stop({ directory, processes }: Peer): Promise<void> {
  for (const child of processes) if (child.kill('SIGINT')) await once(child, 'exit');
  await rm(directory, { recursive: true, force: true });
}

async function startHaproxy(peer: Peer, target: string): Promise<string> {
  const [{ host }, own] = [new URL(target), `127.0.0.1:${await freePort()}`];
  const timeouts = ['connect', 'client', 'server'].map((each) => `timeout ${each} 1m`);
  const lines = ['global', 'maxconn 100', 'listen postgres', 'mode tcp', `bind ${own}`, ...timeouts, `server primary ${host}`, ''];
  await writeFile(join(peer.directory, 'haproxy.cfg'), lines.join('\n'), { mode: 0o644 });
  start(peer, ['haproxy', '-db', '-f', 'haproxy.cfg']);
  const url = target.replace(host, own);
  await until('haproxy', () => query(url, 'select 1'));
  return url;
}

async function startPostgres(peer: Peer): Promise<string> {
  const { bin, directory, runAs } = peer;
  const port = await freePort();
  await runProgram(`${bin}/initdb`, ['-D', 'data', '-U', 'postgres', '--locale=C'], { timeoutMs: 60_000, cwd: directory, ...runAs });
  const settings = Object.entries({ port, shared_buffers, max_wal_size, unix_socket_directories: directory });
  start(peer, [`${bin}/postgres`, '-D', 'data', ...settings.map(([name, value]) => `--${name}=${value}`)]);
  await until('Postgres', () => query(urlAt(port), 'select 1'));
  return urlAt(port);
}

async function startPatroni(peer: Peer): Promise<string> {
  const { bin, directory } = peer;
  const { python, packages } = await databasePrograms('this machine').patroni();
  await runInstaller(['python3', '-m', 'pip', 'install', '--quiet', '--target', join(directory, 'packages'), 'python-etcd']);
  const [client, raft] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`];
  start(peer, ['etcd', `--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${raft}`]);
  const ports: number[] = [];
  for (const name of ['a', 'b', 'c']) {
    const [port, api] = [await freePort(), `127.0.0.1:${await freePort()}`];
    const address = `127.0.0.1:${port}`;
    const settings = {
      name,
      scope: 'bench',
      restapi: { listen: api, connect_address: api },
      etcd3: { url: client },
      bootstrap: {
        initdb: [{ locale: 'C' }],
        dcs: {
          loop_wait: 2,
          synchronous_mode: true,
          synchronous_mode_strict: true,
          postgresql: { parameters: { shared_buffers, max_wal_size } },
        },
      },
      postgresql: {
        ...{
          listen: address,
          connect_address: address,
          bin_dir: bin,
          data_dir: join(directory, name),
          pgpass: join(directory, `${name}.pgpass`),
        },
        authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
        parameters: { unix_socket_directories: directory },
      },
    };
    await writeFile(join(directory, `${name}.yml`), JSON.stringify(settings), { mode: 0o644 });
    start(peer, [python, '-m', 'patroni', `${name}.yml`], { PYTHONPATH: `${packages}:${directory}/packages` });
    ports.push(port);
    await until(`Patroni ${name}`, () => query(urlAt(port), 'select 1'));
  }
  const url = urlAt(ports[0]!);
  await until(
    'a synchronous standby',
    async () => (await query(url, `select from pg_stat_replication where sync_state = 'sync'`)).length > 0,
  );
  return url;
}
