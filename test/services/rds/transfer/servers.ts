import { existsSync } from 'node:fs';
import { chown, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { databasePrograms } from '../../../../infra/setup/database-programs.ts';
import { freePort } from '../../../../infra/setup/ports.ts';
import { runProgram } from '../../../../services/base/run-program.ts';
import { lacks } from '../../../helpers/requirements.ts';

export type Server = Awaited<ReturnType<typeof startServer>>;

/** ICU keys, pgvector, partitions and several roles. */
export const SHOP = `create role shop login; create role "Accounts Ü"; create role readers; create role ann login in role readers;
create database shop owner shop template template0 locale_provider icu icu_locale 'sv-SE';
alter database shop set work_mem = '7MB';
\\connect shop
create extension vector;
create schema books authorization "Accounts Ü";
set role shop;
create table items (name text collate "de-x-icu" primary key, id serial, embedding vector(3));
insert into items (name, embedding) select 'Äpfel ' || i, array[i, 1, 2] from generate_series(1, 100) i;
create index on items using hnsw (embedding vector_l2_ops);
create materialized view total as select count(*) from items;
alter table items enable row level security;
create policy few on items to readers using (id <= 5);
grant select on items to readers with grant option;
select lo_from_bytea(7, 'large');
set role readers;
grant select on items to "Accounts Ü";
set role "Accounts Ü";
create table books.sales (day date, amount numeric) partition by range (day);
create table books.old partition of books.sales for values from (minvalue) to ('2026-01-01');
create table books.new partition of books.sales default;
insert into books.sales select date '2025-12-01' + i, i / 3.0 from generate_series(1, 50) i;
alter default privileges grant select on tables to readers;
`;

export const lacksServers = () => lacks('micromamba') || lacks("Debian's Postgres 15", existsSync('/usr/lib/postgresql/15/bin/postgres'));

/** conda-forge's Postgres 15 lacks ICU, and Debian 12 lacks pgvector. So this combines the two in `dir`. */
async function debianWithVector(dir: string, vectorBin: string) {
  const script = `cp -r --parents /usr/lib/postgresql/15/bin /usr/lib/postgresql/15/lib/*.so /usr/share/postgresql/15 .
    cp "$("$0"/pg_config --pkglibdir)"/vector.so usr/lib/postgresql/15/lib
    cp "$("$0"/pg_config --sharedir)"/extension/vector* usr/share/postgresql/15/extension`;
  await runProgram('sh', ['-ec', script, vectorBin], { timeoutMs: 60_000, cwd: dir });
  return join(dir, 'usr/lib/postgresql/15/bin');
}

/** A plain Postgres with pgvector. Its superuser has the password `p@ss/word`. */
export async function startServer(version: number) {
  const programs = databasePrograms('this host');
  const [build, runAs, port] = await Promise.all([
    programs.postgres({ version, tools: true, extensions: ['vector'] }),
    programs.runAs(),
    freePort(),
  ]);
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-server-'));
  if (runAs) await chown(dir, runAs.uid, runAs.gid);
  const bin = version === 15 ? await debianWithVector(dir, build.bin) : build.bin;
  const env = { PGHOST: dir, PGPORT: `${port}`, PGUSER: 'postgres', PGDATA: join(dir, 'data'), PGCLIENTENCODING: 'UTF8' };
  const run = async (tool: string, ...args: string[]) =>
    (await runProgram(join(bin, tool), args, { timeoutMs: 240_000, cwd: dir, env, ...runAs })).stdout;
  const psql = async (database: string, script: string) => {
    await writeFile(join(dir, 'script.sql'), script, { mode: 0o644 });
    return (await run('psql', '-XAtq', '--set=ON_ERROR_STOP=on', '--file=script.sql', database)).trim();
  };
  await run(
    'initdb',
    '--no-sync',
    '--username=postgres',
    '--encoding=UTF8',
    '--locale=C',
    '--auth-local=trust',
    '--auth-host=scram-sha-256',
  );
  await run('pg_ctl', 'start', '--log=log', `--options=-k ${dir} -h 127.0.0.1 -c fsync=off -c jit=off`);
  await psql('postgres', "alter role postgres password 'p@ss/word'");
  return {
    ...{ bin, dir, port, runAs, run, psql },
    urlOf: (database: string) => `postgresql://postgres:p%40ss%2Fword@127.0.0.1:${port}/${database}`,
    /** Without the lines that name the server's version, or a random key. */
    dump: async (database: string) => (await run('pg_dump', database)).replace(/^(-- Dumped|\\(un)?restrict) .*\n/gm, ''),
    async stop() {
      await run('pg_ctl', 'stop', '--mode=immediate');
      await rm(dir, { recursive: true });
    },
  };
}
