/** Creates the files of a private database, with the relations that its task was given. */

import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { ownValue } from '../../base/own-value.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { bindQuery, createViews } from '../../datasets/duckdb/bind-query.ts';
import { duckDbMessage, withoutSql } from '../../datasets/duckdb/database.ts';
import { nullColumnSql } from '../../datasets/duckdb/stored-files.ts';
import type { InputCounts } from '../../datasets/files/open-input.ts';
import { FuxiError } from '../contract.ts';
import { filesOf, Locations, layoutOf } from '../core/duckdb/layout.ts';
import { SOURCES_SCHEMA } from '../core/duckdb/names.ts';
import { createsView, fits } from '../core/duckdb/roles.ts';
import {
  type Definition,
  type GivenColumn,
  type GivenDatabase,
  type GivenRelation,
  type PrivateDatabase,
  portOf,
  type TableLocation,
  UNFETCHED,
} from '../duckdb-contract.ts';
import { ALL_COLUMNS, sideSources } from '../functions/open-input-table.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { openQueryTables } from '../sql/query-tables.ts';
import { columnsOf } from './list-database.ts';
import { checksumOf, inAnyOrder, nameSql, namespaceSql, select } from './sql-steps.ts';

/** The statement of a view that stands for one of the cluster has one of these. */
export const GIVEN_VIEW_MARKERS = [`'${UNFETCHED}`, `.${SOURCES_SCHEMA}.rows_`];

/** Older versions of the file format, which more versions of DuckDB can open, lack these. */
const NEWER_TYPES = /\b(VARIANT|GEOMETRY)\b/;

export interface CreatedDatabase {
  /** The tables and views that the program may change or drop. */
  restored: Set<string>;
  /** The `checksumOf` the tables with rows that the program has not made itself. */
  checksums: Map<string, string>;
  /** The tables that were created without their rows. */
  stubs: GivenRelation[];
  warnings: string[];
}

/** Creates one object of the file, and may fail until others exist. */
interface Step {
  /** That of a table or view. Absent for a type, sequence or macro. */
  name?: string;
  run: () => Promise<void>;
}

/** Makes the given rows readable under their ports. @param directory for their local files */
export async function fetchRows(
  connection: DuckDBConnection,
  { sideInputs, views }: GivenDatabase,
  services: RunnerServices,
  { directory, counts }: { directory: string; counts: InputCounts },
): Promise<void> {
  const sources = await sideSources(Object.entries(sideInputs), services);
  const { tables, empty } = await openQueryTables(connection, sources, ALL_COLUMNS, directory);
  // No query can choose the types of an empty table here, so it keeps its own.
  const emptyViews = empty.map(({ name, columns }) => ({
    name,
    query: `select ${columns.map(nullColumnSql).join(', ') || 'null'} where false`,
  }));
  const bound = await bindQuery(connection, { sql: 'select 1', views: [...emptyViews, ...views] }, { tables, empty: [] });
  if (bound.mismatch) throw new FuxiError('InvalidJob', `a view among its sources does not fit its tables: ${bound.mismatch.problem}`);
  for (const table of tables) await table.fill(counts);
  await createViews(connection, bound.views);
}

/** Call `fetchRows` first. @param directory gets the files */
export async function createDatabase(
  connection: DuckDBConnection,
  duckdb: PrivateDatabase,
  given: GivenDatabase,
  directory: string,
): Promise<CreatedDatabase> {
  const { relations, state } = given;
  const layout = layoutOf(given);
  const files = filesOf(layout);
  const hasNewerTypes = relations.some(({ columns = [] }) => columns.some(({ type }) => NEWER_TYPES.test(type)));
  const options = hasNewerTypes ? "(storage_version 'v1.5.0')" : '';
  for (const [name, file] of files) await connection.run(`attach ${quoted(join(directory, file))} as ${quotedName(name)} ${options}`);
  const useOwn = () => connection.run(`use ${namespaceSql({ database: layout.database, schema: 'main' })}`);
  await useOwn();

  const setup = await setupSteps(connection, state.setup);
  const waitingSetup = await inAnyOrder(setup, ({ run }) => run());
  const locations = new Locations(duckdb, given);
  await createSchemas(connection, given, locations);
  const stubs = await createStubs(connection, given, locations);

  const created: CreatedDatabase = { restored: new Set(), checksums: new Map(), stubs, warnings: droppedWarnings(given) };
  const restorations: Step[] = [];
  for (const [i, relation] of relations.entries()) {
    const { name, role, isView } = relation;
    const location = locations.of(relation);
    const definition = ownValue(state.definitions, name);
    if (role === 'table' || role === 'view') created.restored.add(name);
    if (role === 'stub') continue;
    if (role !== 'source' && fits(definition, given.stored[name]!))
      restorations.push({ name, run: () => restoreRelation(connection, name, definition, location).finally(useOwn) });
    else if (isView) await copyView(connection, name, location, { database: layout.database, schema: SOURCES_SCHEMA, table: `rows_${i}` });
    else {
      await copyTable(connection, relation, location);
      if (role === 'source' || !definition) created.checksums.set(name, await checksumOf(connection, location));
    }
  }
  // A macro may read a table, and a view may call that macro.
  const failed = await inAnyOrder([...restorations, ...waitingSetup.keys()], ({ run }) => run());

  for (const [{ name }, error] of failed) {
    const why = withoutSql(duckDbMessage(error)).split('\n', 1)[0];
    if (name === undefined) created.warnings.push(`a macro, type or sequence of the last run is lost: ${why}`);
    else if (createsView(state.definitions[name]!)) created.restored.delete(name);
    else {
      await copyTable(connection, { name }, locations.of({ name }));
      created.warnings.push(`${name} has lost its constraints, defaults and indexes: ${why}`);
    }
  }
  await connection.run('use memory');
  for (const name of files.keys()) await connection.run(`detach ${quotedName(name)}`);
  return created;
}

async function createSchemas(
  connection: DuckDBConnection,
  { relations, schemas = [] }: GivenDatabase,
  locations: Locations,
): Promise<void> {
  const ofRelations = relations.map((relation) => locations.of(relation));
  const ofCluster = schemas.map((schema) => locations.ofSchema(schema.toLowerCase()));
  for (const schema of new Set([...ofRelations, ...ofCluster].map(namespaceSql)))
    await connection.run(`create schema if not exists ${schema}`);
}

/** @returns the tables among them */
async function createStubs(connection: DuckDBConnection, given: GivenDatabase, locations: Locations): Promise<GivenRelation[]> {
  const stubs = given.relations.filter(({ role }) => role === 'stub');
  // A transaction can write only one database.
  for (const database of filesOf(layoutOf(given)).keys()) {
    const inDatabase = stubs.filter((stub) => locations.of(stub).database === database);
    await connection.run(['begin', ...inDatabase.map((stub) => stubSql(stub, locations.of(stub))), 'commit'].join(';'));
  }
  return stubs.filter(({ isView }) => !isView);
}

/** The change may be an undo, or the rows of another writer. */
function droppedWarnings({ stored, state }: GivenDatabase): string[] {
  const changed = Object.values(stored).filter(({ name, id, stamp }) => {
    const definition = ownValue(state.definitions, name);
    return definition?.droppedId === id && definition.stamp !== stamp;
  });
  return changed.map(
    ({ name }) => `${name} has changed since the program dropped it; the program does not get its rows, and may replace them`,
  );
}

export const rowsSql = (name: string): string => `temp.main.${quotedName(portOf(name))}`;

async function setupSteps(connection: DuckDBConnection, sql: string | undefined): Promise<Step[]> {
  if (!sql) return [];
  const runStatement = async (index: number): Promise<void> => {
    // A statement can be prepared only once, and a step may be repeated.
    const statements = await connection.extractStatements(sql);
    const prepared = await statements.prepare(index);
    await prepared.run();
  };
  const { count } = await connection.extractStatements(sql);
  return Array.from({ length: count }, (_, index) => ({ run: () => runStatement(index) }));
}

const columnSql = ({ name, type, isRequired, default: value }: GivenColumn): string =>
  `${quotedName(name)} ${type}${isRequired ? ' not null' : ''}${value === undefined ? '' : ` default (${value})`}`;

const UNKNOWN_COLUMNS: GivenColumn[] = [{ name: 'unknown', type: 'INTEGER' }];

function stubSql({ name, isView, columns: known }: GivenRelation, location: TableLocation): string {
  const columns = known?.length ? known : UNKNOWN_COLUMNS;
  // The default of a table that the project does not use must not fail the run.
  if (!isView) return `create table ${nameSql(location)} (${columns.map(({ default: _, ...column }) => columnSql(column)).join(', ')})`;
  const failure = `error(${quoted(UNFETCHED + Buffer.from(name).toString('hex'))})`;
  const values = columns.map((column) => `cast(${failure} as ${column.type}) as ${quotedName(column.name)}`);
  return `create view ${nameSql(location)} as select ${values.join(', ')} where ${failure}`;
}

/** The table has the cluster's `not null` and defaults, since a hook may insert into it. */
async function copyTable(
  connection: DuckDBConnection,
  { name, columns = [] }: Pick<GivenRelation, 'name' | 'columns'>,
  location: TableLocation,
): Promise<void> {
  const fetched = await columnsOf(connection, rowsSql(name));
  const constrained = fetched.map((column) => ({ ...columns.find((each) => each.name === column.name), ...column }));
  await connection.run(`create table ${nameSql(location)} (${constrained.map(columnSql).join(', ')})`);
  await connection.run(`insert into ${nameSql(location)} from ${rowsSql(name)}`);
}

/** The view's own query may need tables, files and functions of the cluster, so it reads a copy of its rows. */
async function copyView(connection: DuckDBConnection, name: string, location: TableLocation, rows: TableLocation): Promise<void> {
  await connection.run(`create schema if not exists ${namespaceSql(rows)}`);
  await connection.run(`create table ${nameSql(rows)} as from ${rowsSql(name)}`);
  await connection.run(`create view ${nameSql(location)} as from ${nameSql(rows)}`);
}

async function restoreRelation(connection: DuckDBConnection, name: string, definition: Definition, location: TableLocation): Promise<void> {
  const [create, ...indexes] = definition.statements;
  // The statements don't name their database.
  await connection.run(`use ${namespaceSql({ ...location, schema: 'main' })}; begin`);
  try {
    await connection.run(create!);
    if (!createsView(definition)) {
      const columns = (await storedColumnsOf(connection, create!, location)).map(quotedName).join(', ');
      await connection.run(`insert into ${nameSql(location)} (${columns}) select ${columns} from ${rowsSql(name)}`);
    }
    for (const index of indexes) await connection.run(index);
    await connection.run('commit');
  } catch (error) {
    await connection.run('rollback').catch(() => {}); // a failed commit has ended the transaction
    throw error;
  }
}

/** The columns that are not generated. DuckDB shows that only by refusing an insert. */
async function storedColumnsOf(connection: DuckDBConnection, create: string, location: TableLocation): Promise<string[]> {
  const described = await select<{ name: string }>(connection, `select column_name as name from (describe ${nameSql(location)})`);
  const names = described.map(({ name }) => name);
  if (!create.includes('GENERATED')) return names;
  const isGenerated = async (column: string): Promise<boolean> => {
    const insert = `insert into ${nameSql(location)} (${quotedName(column)}) values (null)`;
    const prepared = await connection.prepare(insert).catch(() => undefined);
    prepared?.destroySync();
    return !prepared;
  };
  const stored: string[] = [];
  for (const name of names) if (!(await isGenerated(name))) stored.push(name);
  return stored;
}
