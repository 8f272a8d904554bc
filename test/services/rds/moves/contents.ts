/** A database with everything that people put into theirs, and what must be equal after it has moved. Postgres's own tools give the answers. */
import { join } from 'node:path';
import type { Random } from '../../../../services/base/random.ts';
import { runProgram } from '../../../../services/base/run-program.ts';
import { query } from '../writers.ts';

/** Each of the emojis is unknown to some version of ICU, which then sorts it after all letters. */
const PREFIXES = ['', '🙂', '🥰', '🫩', '🫪', 'Ä', 'z'];

/** As the owner. */
export const SCHEMA = `
  create extension citext; create extension pg_trgm; create extension btree_gist;
  create collation natural_order (provider = icu, locale = 'de-u-kn-true');
  create type person as (name text collate "de-x-icu");
  create schema authorization current_user;
  create table members (id bigint generated always as identity unique, name text collate "de-x-icu" primary key, mail citext, who person);
  create index on members (name collate natural_order);
  create index on members (who);
  create index on members (id) where name > 'M';
  create index on members (lower(name));
  create index on members (mail);
  create index on members using gin (name gin_trgm_ops);
  create schema archive;
  create table archive.events (id serial, name text collate "sv-x-icu", primary key (id, name)) partition by hash (id);
  create table archive.even partition of archive.events for values with (modulus 2, remainder 0);
  create table archive.odd partition of archive.events for values with (modulus 2, remainder 1);
  create materialized view archive.names as select name from members;
  create unique index on archive.names (name);
  create table secrets (owner name default current_user, text text);
  alter table secrets enable row level security, force row level security;
  create policy own on secrets using (owner = current_user);
  create table public.orders (id int primary key);
  alter role current_user set work_mem = '7MB';
  select lo_from_bytea(0, 'large')`;

/** As the owner, in a further database whose default collation is one of ICU. */
export const SECOND_DATABASE = `create database second template template0 locale_provider icu icu_locale 'de'`;
export const SECOND_SCHEMA = 'create table words (word text primary key)';

export const inDatabase = (url: string, name: string): string => url.replace(/[^/]*$/, name);

/** As the owner. It fails if a sequence has gone back. */
export async function addRows(url: string, random: Random): Promise<void> {
  const names = Array.from({ length: 600 }, () => `${PREFIXES[random.int(PREFIXES.length)]}${random.int(2 ** 31).toString(36)}`);
  const given = 'from unnest($1::text[]) as name';
  await query(url, `insert into members (name, mail, who) select name, name, row(name)::person ${given} on conflict (name) do nothing`, [
    names,
  ]);
  await query(url, `insert into archive.events (name) select name ${given}`, [names]);
  await query(url, `insert into secrets (text) values ('mine'); refresh materialized view archive.names`);
  await query(inDatabase(url, 'second'), `insert into words select name ${given} on conflict do nothing`, [names]);
}

export interface Access {
  url: string;
  adminUrl: string;
  /** Directory of the newest `pg_dump` and `pg_amcheck`. */
  tools: string;
}

const run = async (tools: string, program: string, ...args: string[]): Promise<string> =>
  (await runProgram(join(tools, program), args, { timeoutMs: 300_000 })).stdout;

/** Fails if an index is out of order, or lacks a row. */
export async function amcheck({ adminUrl, tools }: Access): Promise<void> {
  for (const url of [adminUrl, inDatabase(adminUrl, 'second')])
    await run(
      tools,
      'pg_amcheck',
      '--install-missing',
      '--heapallindexed',
      '--exclude-schema=pg_catalog',
      '--exclude-schema=information_schema',
      url,
    );
}

/** Members that a search by their key does not find. It also works on a standby. */
export async function missedByKey(url: string): Promise<number> {
  const found = await query(url, `select count(*)::int from members a where (select true from members b where b.name = a.name) is null`);
  return found[0]!.count;
}

/** Sequences may skip values after a restore. */
const VARIES = /^(--|\\(un)?restrict |SELECT pg_catalog\.setval|$)/;

export async function contentsOf({ url, adminUrl, tools }: Access): Promise<object> {
  const dump = async (at: string): Promise<string[]> =>
    (await run(tools, 'pg_dump', '--no-subscriptions', at)).split('\n').filter((line) => !VARIES.test(line));
  const settings = ['work_mem', 'random_page_cost', 'lock_timeout', 'app.mode', 'maintenance_work_mem', 'search_path'];
  return {
    dumps: [await dump(adminUrl), await dump(inDatabase(adminUrl, 'second'))],
    settings: await query(url, 'select name, current_setting(name, true) from unnest($1::text[]) as name', [settings]),
    // By the schema "$user", and under row security.
    visible: await query(url, 'select (select count(*) from members) as members, (select count(*) from secrets) as secrets'),
    subscribed: await query(
      adminUrl,
      'select subname, srrelid::regclass::text, srsubstate from pg_subscription s, pg_subscription_rel where srsubid = s.oid',
    ),
  };
}
