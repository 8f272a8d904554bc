import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { SqlUser } from '../../../../services/odps/session-contract.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
  await odps.ask('create schema eu');
  await odps.ask('create table eu.people (id int not null, email text)');
  await odps.ask("create table wanted as select 'email' as name");
});
afterAll(() => odps?.stop());

async function openSession(user: SqlUser) {
  const session = await odps.engine.open(user);
  onTestFinished(() => session.close());
  return session;
}

test.each([
  ["select table_schema, data_type, is_nullable from information_schema.columns where column_name = 'id'", 'eu,integer,NO'],
  ['select columns.table_name from "INFORMATION_SCHEMA".columns join wanted on name = information_schema.columns.column_name', 'people'],
  ['select table_name from feitian.information_schema.tables t where t.table_schema = current_schema()', 'wanted'],
  ['select count(*) from information_schema.tables where table_catalog = current_database()', '2'],
  ["select tablename from pg_catalog.pg_tables where schemaname = 'eu'", 'people'],
  ['select count(*) from information_schema.views', '0'],
])('%s', async (sql, expected) => {
  expect((await odps.ask(sql)).rows.join(' ')).toBe(expected);
});

test('a user sees only the tables that they may read', async () => {
  const session = await openSession({ name: 'ann', capabilities: [{ resource: 'odps://test/tables/wanted', operations: ['read'] }] });
  const { rows } = await askIn(session, 'select table_name, is_insertable_into from information_schema.tables');
  expect(rows).toEqual([['wanted', 'NO']]);
});

test('a prepared query sees the tables of the time when it runs', async () => {
  const prepared = await (await openSession(ROOT)).prepare("select table_name from information_schema.tables where table_name = 'later'");
  await odps.ask('create table later (id int)');
  const answer = await prepared.run([], new AbortController().signal);
  const rows: unknown[] = [];
  for await (const batch of answer.rows) rows.push(...batch);
  expect(rows).toEqual([['later']]);
});

test.each([
  ['pg_tables', 'use pg_catalog.pg_tables'],
  ['duckdb_columns', 'use information_schema'],
  ['(show tables)', 'use information_schema'],
  ['information_schema.nothing', 'there is no table information_schema.nothing'],
])('%s is refused instead of being empty', async (name, message) => {
  await expect(odps.ask(`from ${name}`)).rejects.toThrow(message);
});
