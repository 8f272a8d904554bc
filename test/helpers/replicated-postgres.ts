/** A Postgres whose transaction ids are about to wrap around, with a standby that can take its place. It needs the programs of Debian's package. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chown, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { freePort } from '../../infra/setup/ports.ts';
import { postgresPrograms } from '../../infra/setup/postgres.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { eventually } from './eventually.ts';
import type { OutsideClient } from './outside-databases.ts';
import { lacks } from './requirements.ts';

const PROGRAMS = '/usr/lib/postgresql/15/bin';
/** It stops the server when its input closes, which also happens if this process dies. */
const GUARD = '"$@" >/dev/null 2>&1 & read -r _; kill -QUIT $!; wait';

export const lacksReplication = () => lacks('Postgres 15', existsSync(PROGRAMS));

export type Server = Awaited<ReturnType<typeof serve>>;

async function serve(data: string, runAs: object | undefined) {
  const port = await freePort();
  const settings = ['fsync=off', 'autovacuum=off', 'hot_standby_feedback=on', 'listen_addresses=127.0.0.1', 'unix_socket_directories='];
  const command = [`${PROGRAMS}/postgres`, '-D', data, '-p', String(port), ...settings.flatMap((setting) => ['-c', setting])];
  const guard = spawn('/bin/sh', ['-c', GUARD, 'sh', ...command], { stdio: ['pipe', 'ignore', 'ignore'], cwd: '/', ...runAs });
  const exited = once(guard, 'exit');
  async function connect(database = 'postgres'): Promise<OutsideClient> {
    const client = new pg.Client({ host: '127.0.0.1', port, user: 'admin', database, ssl: false });
    await client.on('error', () => {}).connect();
    return { query: async (sql) => [await client.query(sql)].flat().at(-1)!.rows, end: () => client.end() };
  }
  const query = async (sql: string, database?: string): ReturnType<OutsideClient['query']> => {
    const client = await connect(database);
    return client.query(sql).finally(client.end);
  };
  await eventually(() => query('select'), 60_000);
  function crash() {
    guard.stdin.end();
    return exited;
  }
  return { data, port, connect, query, crash, url: `postgresql://reader@127.0.0.1:${port}/postgres` };
}

/** `url` logs in as `reader`, who may only select. @param idsLeft how many transactions come before the wraparound */
export async function startReplicatedPostgres(idsLeft: number) {
  const [{ runAs }, directory] = [await postgresPrograms(), await mkdtemp(join(tmpdir(), 'feitian-test-replicated-'))];
  const own = async (path: string) => runAs && chown(path, runAs.uid, runAs.gid);
  const run = (program: string, ...args: string[]) =>
    runProgram(`${PROGRAMS}/${program}`, args, { timeoutMs: 120_000, cwd: '/', ...runAs });
  const data = join(directory, 'first');
  await own(directory);
  await run('initdb', '--no-sync', '--auth=trust', '--username=admin', '--encoding=UTF8', '--locale=C', data);
  // No table may fall 2^31 ids behind, so the ids advance in three jumps, and all rows are frozen before each.
  for (const next of [0x6000_0000, 0xc000_0000, 2 ** 32 - idsLeft]) {
    const server = await serve(data, runAs);
    await server.query('update pg_database set datistemplate = false');
    for (const template of ['template0', 'template1']) await server.query(`drop database if exists ${template}`);
    await server.query('vacuum freeze');
    await run('pg_ctl', 'stop', '-D', data);
    await server.crash();
    await run('pg_resetwal', `--next-transaction-id=${next}`, `--oldest-transaction-id=${next}`, data);
    const segment = join(data, 'pg_xact', (next >>> 20).toString(16).toUpperCase().padStart(4, '0'));
    await writeFile(segment, Buffer.alloc(256 << 10));
    await own(segment);
  }

  async function follow({ port }: Server): Promise<Server> {
    const copy = join(directory, `after-${port}`);
    await run('pg_basebackup', `--dbname=postgresql://admin@127.0.0.1:${port}`, '--checkpoint=fast', '--no-sync', '-R', '-D', copy);
    return serve(copy, runAs);
  }
  const primary = await serve(data, runAs);
  await primary.query('vacuum freeze');
  await primary.query('create role reader login; alter default privileges grant select on tables to reader');
  const servers = { primary, standby: await follow(primary) };
  return {
    servers,
    async untilReplayed() {
      const [{ lsn } = {}] = await servers.primary.query('select pg_current_wal_flush_lsn() as lsn');
      const isAhead = async () =>
        (await servers.standby.query(`select from pg_last_wal_replay_lsn() as own where own >= '${lsn}'`)).length > 0;
      await eventually(async () => (await isAhead()) || Promise.reject(new Error('the standby is behind')), 60_000);
    },
    /** The standby never gets what is committed during `meanwhile`. It then becomes the primary. */
    async failOver(meanwhile: () => Promise<unknown>) {
      const { primary, standby } = servers;
      await standby.query("alter system set primary_conninfo = ''");
      await standby.query('select pg_reload_conf(), pg_terminate_backend(pid, 10000) from pg_stat_wal_receiver');
      await meanwhile();
      await primary.crash();
      await standby.query('select pg_promote()');
      Object.assign(servers, { primary: standby, standby: await follow(standby) });
    },
    async stop() {
      await Promise.all(Object.values(servers).map((server) => server.crash()));
      await rm(directory, { recursive: true, force: true });
    },
  };
}
