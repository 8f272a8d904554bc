/** Creates the file of a private database, with the relations that its task was given. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { ownValue } from '../../base/own-value.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { bindQuery, createViews } from '../../datasets/duckdb/bind-query.ts';
import { duckDbMessage, withoutSql } from '../../datasets/duckdb/database.ts';
import { nullColumnSql } from '../../datasets/duckdb/stored-files.ts';
import type { InputCounts } from '../../datasets/files/open-input.ts';
import { FuxiError } from '../contract.ts';
import { locationsOf, SOURCES_SCHEMA } from '../core/duckdb/names.ts';
import { createsView, fits } from '../core/duckdb/roles.ts';
import {
  DATABASE_NAME,
  type DatabaseState,
  type Definition,
  type GivenDatabase,
  type GivenRelation,
  portOf,
  type TableLocation,
  UNFETCHED,
} from '../duckdb-contract.ts';
import { ALL_COLUMNS, sideSources } from '../functions/open-input-table.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { openQueryTables } from '../sql/query-tables.ts';
import { inAnyOrder, nameSql, select } from './sql-steps.ts';

/** Older versions of the file format, which more versions of DuckDB can open, lack these. */
const NEWER_TYPES = /\b(VARIANT|GEOMETRY)\b/;

export interface CreatedDatabase {
  /** The tables and views that the program may change or drop. */
  restored: Set<string>;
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

/** Call `fetchRows` first. */
export async function createDatabase(connection: DuckDBConnection, given: GivenDatabase, file: string): Promise<CreatedDatabase> {
  const { relations, stored, state } = given;
  const hasNewerTypes = relations.some(({ columns = [] }) => columns.some(({ type }) => NEWER_TYPES.test(type)));
  await connection.run(`attach ${quoted(file)} as ${DATABASE_NAME} ${hasNewerTypes ? "(storage_version 'v1.5.0')" : ''}`);
  await connection.run(`use ${DATABASE_NAME}`);

  const setup = await setupSteps(connection, state.setup);
  const waitingSetup = await inAnyOrder(setup, ({ run }) => run());
  const locations = relations.flatMap(({ name }) => locationsIn(state, name));
  for (const schema of new Set([...locations.map((location) => location.schema), SOURCES_SCHEMA]))
    await connection.run(`create schema if not exists ${quotedName(schema)}`);
  for (const [i, relation] of relations.entries())
    if (relation.role === 'source' || relation.role === 'stub')
      await createGivenView(connection, relation, locationsIn(state, relation.name), i);

  const own = relations.filter(({ role }) => role === 'table' || role === 'view').map(({ name }) => name);
  const copyPlainly = (name: string) => connection.run(`create table ${nameSql(locationsIn(state, name)[0]!)} as from ${rowsSql(name)}`);
  const restorations: Step[] = [];
  for (const name of own) {
    const definition = ownValue(state.definitions, name);
    if (fits(definition, stored[name]!)) restorations.push({ name, run: () => restoreRelation(connection, name, definition) });
    else await copyPlainly(name);
  }
  // A macro may read a table, and a view may call that macro.
  const failed = await inAnyOrder([...restorations, ...waitingSetup.keys()], ({ run }) => run());

  const created: CreatedDatabase = { restored: new Set(own), warnings: droppedWarnings(given) };
  for (const [{ name }, error] of failed) {
    const why = withoutSql(duckDbMessage(error)).split('\n', 1)[0];
    if (name === undefined) created.warnings.push(`a macro, type or sequence of the last run is lost: ${why}`);
    else if (createsView(state.definitions[name]!)) created.restored.delete(name);
    else {
      await copyPlainly(name);
      created.warnings.push(`${name} has lost its constraints, defaults and indexes: ${why}`);
    }
  }
  await connection.run(`use memory; detach ${DATABASE_NAME}`);
  return created;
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

const rowsSql = (name: string): string => `temp.main.${quotedName(portOf(name))}`;

/** A relation stays where its program has created it, because dbt refuses one that is spelled otherwise than its model. */
function locationsIn({ definitions }: DatabaseState, name: string): TableLocation[] {
  const definition = ownValue(definitions, name);
  return definition ? [definition] : locationsOf(name);
}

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

/** A source is a view too, so that a program can't change it unnoticed. */
async function createGivenView(
  connection: DuckDBConnection,
  { name, role, columns = [] }: GivenRelation,
  locations: readonly TableLocation[],
  index: number,
): Promise<void> {
  const rows = nameSql({ schema: SOURCES_SCHEMA, table: `rows_${index}` });
  const failure = `error(${quoted(UNFETCHED + Buffer.from(name).toString('hex'))})`;
  if (role === 'source') await connection.run(`create table ${rows} as from ${rowsSql(name)}`);
  const values = columns.map((column) => `cast(${failure} as ${column.type}) as ${quotedName(column.name)}`);
  const query = role === 'source' ? `from ${rows}` : `select ${values.join(', ')} where ${failure}`;
  for (const location of locations) await connection.run(`create view ${nameSql(location)} as ${query}`);
}

async function restoreRelation(connection: DuckDBConnection, name: string, definition: Definition): Promise<void> {
  const [create, ...indexes] = definition.statements;
  await connection.run('begin');
  try {
    await connection.run(create!);
    if (!createsView(definition)) {
      const columns = (await storedColumnsOf(connection, definition)).map(quotedName).join(', ');
      await connection.run(`insert into ${nameSql(definition)} (${columns}) select ${columns} from ${rowsSql(name)}`);
    }
    for (const index of indexes) await connection.run(index);
    await connection.run('commit');
  } catch (error) {
    await connection.run('rollback').catch(() => {}); // a failed commit has ended the transaction
    throw error;
  }
}

/** The columns that are not generated. DuckDB shows that only by refusing an insert. */
async function storedColumnsOf(connection: DuckDBConnection, definition: Definition): Promise<string[]> {
  const described = await select<{ name: string }>(connection, `select column_name as name from (describe ${nameSql(definition)})`);
  const names = described.map(({ name }) => name);
  if (!definition.statements[0]!.includes('GENERATED')) return names;
  const isGenerated = async (column: string): Promise<boolean> => {
    const insert = `insert into ${nameSql(definition)} (${quotedName(column)}) values (null)`;
    const prepared = await connection.prepare(insert).catch(() => undefined);
    prepared?.destroySync();
    return !prepared;
  };
  const stored: string[] = [];
  for (const name of names) if (!(await isGenerated(name))) stored.push(name);
  return stored;
}
