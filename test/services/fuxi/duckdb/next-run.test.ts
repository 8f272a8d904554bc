/** Runs a command on its private database several times. The catalogue is a map here, and the published rows are temporary tables. */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type Database, openDatabase } from '../../../../services/datasets/duckdb/database.ts';
import { nextState } from '../../../../services/fuxi/core/duckdb/next-state.ts';
import { chooseRoles } from '../../../../services/fuxi/core/duckdb/roles.ts';
import { createDatabase } from '../../../../services/fuxi/duckdb/create-database.ts';
import { readDatabase } from '../../../../services/fuxi/duckdb/read-database.ts';
import { select } from '../../../../services/fuxi/duckdb/sql-steps.ts';
import { type DatabaseState, NO_NEEDS, portOf, type Relation } from '../../../../services/fuxi/duckdb-contract.ts';
import type { CopyWorkspace, RelationWriter } from '../../../../services/fuxi/engine-contract.ts';
import * as realWriter from '../../../../services/odps/tasks/write-relations.ts';

let directory: string;
let database: Database;
let plain: Database;
let state: DatabaseState;
let stored: Record<string, Relation>;
let runs: number;

const open = () => openDatabase({ threads: 1, memoryMiB: 128, directories: [directory], spillDirectory: join(directory, 'spills') });
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-duckdb-'));
  database = await open();
  plain = await open();
  state = { definitions: {}, lastRuns: {} };
  stored = {};
  runs = 0;
});
afterEach(async () => {
  database.close();
  plain.close();
  await rm(directory, { recursive: true });
});

const writer: RelationWriter = {
  ...realWriter,
  writeTable: async (_workspace, _before, columns) => ({
    columns: columns.map((column, i) => ({ ...column, id: i + 1 })),
    content: { kind: 'table', files: [] },
    rows: 0,
  }),
};

const publishedRows = (name: string) => select(database.connection, `from "${portOf(name)}"`);
const kindOf = (name: string): string => (stored[name]!.query === null ? 'table' : 'view');

/** @returns its notes and warnings */
async function run(program: string, { isDbt = false } = {}): Promise<string> {
  const { connection } = database;
  const duckdb = { schema: 'crm', ...(isDbt && { dbt: { project: '.', target: 'prod' } }) };
  const home = join(directory, `run-${++runs}`);
  await mkdir(home);
  const relations = chooseRoles({ isDbt, needs: NO_NEEDS, definitions: state.definitions, stored: Object.values(stored), pending: [] });
  const given = { reads: [], needs: NO_NEEDS, relations, stored, state, sideInputs: {}, views: [] };
  const created = await createDatabase(connection, duckdb, given, home);
  await connection.run(`attach '${home}/feitian.duckdb' as feitian; use feitian; create schema if not exists crm; ${program}; use memory`);
  const workspace = { connection, directory } as CopyWorkspace;
  const changes = await readDatabase({ duckdb, given, created, home, workspace, plain: plain.connection, writer });

  const published = Object.fromEntries(changes.relations.map(({ change }) => [change.name, { stamp: `run ${runs}`, changedBy: '' }]));
  state = nextState(given, { ...changes, needs: NO_NEEDS, built: [] }, { key: 'task', published, reads: [] });
  for (const { change } of changes.relations) {
    const { name, columns, content } = change;
    if (content.kind === 'unchanged') continue;
    const query = content.kind === 'view' ? content.query : null;
    stored[name] = { name, id: name, stamp: `run ${runs}`, columns, pastColumns: [], comment: null, query, isPartitioned: false };
    await connection.run(`create or replace temp table "${portOf(name)}" as from feitian.${name}`);
  }
  await connection.run('detach feitian');
  return JSON.stringify([created.warnings, changes.warnings, changes.notes]);
}

it('publishes a view over a collation as a table, also through another view or in a list', async () => {
  const notes = await run(`
    create table crm.people (name text collate nocase); insert into crm.people values ('Ann'), ('ann');
    create view crm.everyone as from crm.people;
    create view crm.counted as select count(distinct name) as n from crm.everyone;
    create view crm.doubled as select 2 * n as n from crm.counted;
    create table crm.lists as select list(name) as names from crm.people;
    create view crm.firsts as select names[1] = 'ANN' as is_ann from crm.lists`);
  expect(['crm.everyone', 'crm.counted', 'crm.firsts', 'crm.doubled'].map(kindOf)).toEqual(['table', 'table', 'table', 'view']);
  expect(notes).toContain('crm.people has a column with a collation');
});

it.each(['or replace view', 'view if not exists'])('gives a view that was published as a table back, for create %s', async (words) => {
  const program = `
    create macro if not exists twice(x) as 2 * x;
    create table if not exists crm.t (n int); insert into crm.t values (1);
    create ${words} crm.v as select twice(count(*))::int as n from crm.t`;
  await run(program);
  await run(program);
  expect(kindOf('crm.v')).toBe('table');
  expect(await publishedRows('crm.v')).toEqual([{ n: 4 }]);
});

it("keeps a view's number with an exponent, in the cluster and for the next run", async () => {
  await run('create table crm.t as select 250 as cents; create view crm.v as select cents * 1e-2 + 0.5 as euros from t');
  expect(stored['crm.v']!.query).toContain('0.01e0');
  await run('create table crm.types as select typeof(euros) as type from crm.v');
  expect(await publishedRows('crm.types')).toEqual([{ type: 'DOUBLE' }]);
});

it('publishes a view as a table if it calls a macro that hides a built-in function', async () => {
  const notes = await run('create macro round(x) as x + 100; create view crm.v as select round(7) as n');
  expect([kindOf('crm.v'), await publishedRows('crm.v')]).toEqual(['table', [{ n: 107 }]]);
  expect(notes).toContain('it calls round');
});

it('publishes a view as a table if no text has its plan', async () => {
  const notes = await run('create view crm.v as select 250 * 1e-2 as a, 250 * 0.01 as b');
  expect(kindOf('crm.v')).toBe('table');
  expect(notes).toContain("DuckDB can't print its query exactly");
});

it("refuses a change of a table with partitions, and leaves it alone if it's only read", async () => {
  await run('create table crm.days as select 1 as n');
  stored['crm.days']!.isPartitioned = true;
  await run('create table crm.copied as from crm.days');
  expect(stored['crm.days']!.stamp).toBe('run 1');
  await expect(run('update crm.days set n = 2')).rejects.toThrow('which it can only read');
});

it('lets a hook of dbt create its view of a file again', async () => {
  const program = (n: number) => `
    copy (select ${n} as n) to '${directory}/n.parquet';
    create view if not exists crm.v as from '${directory}/n.parquet';
    create schema feitian_view_rows; create table feitian_view_rows."crm.v" as from crm.v`;
  await run(program(1), { isDbt: true });
  await run(program(2), { isDbt: true });
  expect(await publishedRows('crm.v')).toEqual([{ n: 2 }]);
});

it('withholds a dropped table also after the undo of a run that has created it again', async () => {
  const append = (n: number) => `create table if not exists crm.t (n int); insert into crm.t values (${n})`;
  await run(append(1));
  await run('drop table crm.t');
  const before = state;
  await run(append(2));
  // An undo restores the cursor, and gives the table a new version with the earlier rows.
  state = before;
  stored['crm.t']!.stamp = 'undo';
  await database.connection.run(`update "${portOf('crm.t')}" set n = 1`);
  const warnings = await run(append(3));
  expect(await publishedRows('crm.t')).toEqual([{ n: 3 }]);
  expect(warnings).toContain('crm.t has changed since the program dropped it');
});

it('gives a new table that has the name of a dropped one', async () => {
  await run('create table crm.t as select 1 as n');
  await run('drop table crm.t');
  Object.assign(stored['crm.t']!, { id: 'another', stamp: 'another' });
  await run('insert into crm.t values (2)');
  expect(await publishedRows('crm.t')).toEqual([{ n: 1 }, { n: 2 }]);
});
