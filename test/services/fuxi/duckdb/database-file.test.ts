/** What a program leaves in its private database is there again in the next run. The answer is the file that it has left. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type Database, openDatabase } from '../../../../services/datasets/duckdb/database.ts';
import { catalogueNameOf, shapeOf } from '../../../../services/fuxi/core/duckdb/names.ts';
import { createDatabase } from '../../../../services/fuxi/duckdb/create-database.ts';
import { columnsOf, listRelations, withoutCollations } from '../../../../services/fuxi/duckdb/list-database.ts';
import { readSetup } from '../../../../services/fuxi/duckdb/read-setup.ts';
import { nameSql, select } from '../../../../services/fuxi/duckdb/sql-steps.ts';
import { builtInFunctions, storableView } from '../../../../services/fuxi/duckdb/store-view.ts';
import { type GivenDatabase, NO_NEEDS, portOf, type Role, UNFETCHED } from '../../../../services/fuxi/duckdb-contract.ts';
import * as writer from '../../../../services/odps/tasks/write-relations.ts';

let directory: string;
let database: Database;
const open = () => openDatabase({ threads: 1, memoryMiB: 128, directories: [directory], spillDirectory: join(directory, 'spills') });
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-duckdb-'));
  for (const each of ['first', 'next']) await mkdir(join(directory, each));
  database = await open();
});
afterEach(async () => {
  database.close();
  await rm(directory, { recursive: true });
});

const run = (sql: string) => database.connection.run(sql);
const attach = (file: string) =>
  run(`use memory; detach database if exists feitian; attach '${directory}/${file}/feitian.duckdb' as feitian; use feitian`);
const rowsOf = (query: string) => select(database.connection, query);

/** Runs a program on the file `first`, and creates `next` from what the cluster would keep of it. */
async function runAgain(program: string, { roles = {}, edit = '' }: { roles?: Record<string, Role>; edit?: string } = {}) {
  const { connection } = database;
  await attach('first');
  await run(`create schema crm; ${program}`);
  const left = await listRelations(connection);
  const state = { setup: await readSetup(connection, 'feitian', left, directory), definitions: {}, lastRuns: {} } as GivenDatabase['state'];
  const given: GivenDatabase = { reads: [], needs: NO_NEEDS, relations: [], stored: {}, state, sideInputs: {}, views: [] };
  for (const relation of left) {
    const { schema, table, statements, isView } = relation;
    const name = catalogueNameOf({ schema: 'crm' }, relation);
    const stored = { columns: await columnsOf(connection, nameSql(relation)), query: isView ? statements[0]! : null };
    await run(`create temp table "${portOf(name)}" as from ${nameSql(relation)}`);
    given.relations.push({ name, role: roles[name] ?? (isView ? 'view' : 'table'), columns: stored.columns, isView });
    given.stored[name] = { ...stored, name, id: name } as never;
    state.definitions[name] = { schema, table, statements, shape: shapeOf(stored), stamp: '', changedBy: '', builtBy: '', isModel: false };
  }
  await run(`use memory; detach feitian; ${edit}`);
  const created = await createDatabase(connection, { schema: 'crm' }, given, join(directory, 'next'));
  await attach('next');
  return created;
}

it('keeps sequences, defaults, keys, generated columns, indexes, types, macros and views', async () => {
  const { warnings } = await runAgain(`
    create sequence crm.ids; create type crm.mood as enum ('good', 'bad'); create macro crm.twice(x, y := 2) as x * y;
    create table crm."Owners" (id int primary key default nextval('crm.ids'), name text collate nocase, next_id as (id + 1), total hugeint);
    create table crm.calls (owner int references crm."Owners" (id), mood crm.mood not null);
    create index by_mood on crm.calls (mood);
    insert into crm."Owners" (name, total) values ('Ann', ${2n ** 100n}); insert into crm.calls values (1, 'good');
    create macro all_calls() as table from crm.calls;
    create view zz as select crm.twice(owner) as n from all_calls(); create view aa as from zz`);
  expect(warnings).toEqual([]);
  const answers = [];
  for (const file of ['first', 'next']) {
    await attach(file);
    await run(`insert into crm."Owners" (name) values ('Ben')`);
    await expect(run("insert into crm.calls values (9, 'bad')")).rejects.toThrow('foreign key');
    answers.push([
      await listRelations(database.connection),
      await rowsOf("from crm.owners where name in ('ann', 'ben')"),
      await rowsOf('from aa'),
    ]);
  }
  expect(answers[1]).toEqual(answers[0]);
  expect(answers[1]![1]).toHaveLength(2);
});

it('keeps the rows that somebody has added against a constraint, and warns', async () => {
  const edit = `insert into "${portOf('crm.t')}" values (1)`;
  const { warnings } = await runAgain('create table t (id int primary key); insert into t values (1)', { edit });
  expect(warnings).toEqual([expect.stringContaining('crm.t has lost its constraints')]);
  expect(await rowsOf('from t')).toEqual([{ id: 1 }, { id: 1 }]);
});

it("keeps the numbers of a macro that DuckDB prints as decimals, although they aren't", async () => {
  await runAgain(`
    create macro euros(cents) as cents * 1e-2 + 0.25; create macro crm.tagged(tag, n) as upper(tag) || (n * -2e0);
    create macro rates() as table select 5e-1 as rate; create macro exact(cents) as cents * 0.01 + 0.25`);
  const query = "select typeof(euros(1)), crm.tagged('a', 1.25), typeof(rate), typeof(exact(1)) from rates()";
  const kept = await rowsOf(query);
  await attach('first');
  expect(kept).toEqual(await rowsOf(query));
});

it('refuses a macro that has a number with and without an exponent', async () => {
  await expect(runAgain('create macro both_(n) as n * 1e-2 + 0.01')).rejects.toThrow('write the first as 0.01::double');
});

it('gives tables as tables and views as views, also without their rows', async () => {
  const program = 'create table a as select 1 as id; create table b as select 2 as id; create view c as from a; create view d as from b';
  const { stubs } = await runAgain(program, { roles: { 'crm.a': 'stub', 'crm.b': 'source', 'crm.c': 'stub', 'crm.d': 'source' } });
  const kinds =
    "select list(table_type order by table_name) as kinds from information_schema.tables where table_schema = 'main' and table_catalog = 'feitian'";
  expect(await rowsOf(kinds)).toEqual([{ kinds: ['BASE TABLE', 'BASE TABLE', 'VIEW', 'VIEW'] }]);
  expect(stubs.map(({ name }) => name)).toEqual(['crm.a']);
  expect(await columnsOf(database.connection, 'c')).toEqual([{ name: 'id', type: 'INTEGER' }]);
  for (const query of ['from c', 'select count(*) from c', 'select exists (from c)', 'select b.id from b left join c using (id)'])
    await expect(rowsOf(query)).rejects.toThrow(UNFETCHED + Buffer.from('crm.c').toString('hex'));
  expect(await rowsOf('select b.rowid::int as position, d.id from b, d')).toEqual([{ position: 0, id: 2 }]);
});

it('reads the rows of a table without its collations, so that a change of capitals is a change', async () => {
  await run(`create table t ("Name" text collate nocase, id int); insert into t values ('ann', 1)`);
  const rows = withoutCollations('t', await columnsOf(database.connection, 't'));
  expect(await rowsOf(`select "Name"::varchar as name from (${rows}) except all select 'Ann'`)).toEqual([{ name: 'ann' }]);
  expect(await rowsOf(`from (${rows}) where "Name"::varchar is distinct from 'Ann'`)).toEqual([{ Name: 'ann', id: 1 }]);
});

it.each([
  ['as select id from feitian.crm.t', 'SELECT id FROM "crm"."t"'],
  ["as with t as (select 'ü' as u) select u, x.id from t, feitian.crm.t x", 'FROM t , "crm"."t" AS x'],
  ['(n) as select id from crm.t', 'AS renamed (n)'],
  ['as select twice(id) as n from crm.t', 'it calls twice'],
  ["as select 'good'::mood as m", "the cluster's SQL can't run it"],
  ['as from memory.other', 'it reads memory.other'],
])('stores the view %s, or says why not', async (definition, expected) => {
  await run('create table other (id int)');
  await attach('first');
  await run(`create schema crm; create table crm.t (id int); create macro twice(x) as 2 * x; create type mood as enum ('good')`);
  await run(`create view v ${definition}`);
  const view = (await listRelations(database.connection)).find(({ isView }) => isView)!;
  const plain = await open();
  const checker = {
    ...{ connection: plain.connection, writer, builtIn: await builtInFunctions(plain.connection) },
    nameOf: (parts: readonly string[]) => (parts.at(-1) === 't' ? 'crm.t' : undefined),
    columnsOf: (name: string) => columnsOf(database.connection, name),
    hasCollation: async () => false,
  };
  const stored = await storableView(checker, view.statements[0]!, await columnsOf(database.connection, 'v'));
  plain.close();
  expect('whyNot' in stored ? stored.whyNot : stored.query).toContain(expected);
});
