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
import { fits } from '../core/duckdb/roles.ts';
import {
  DATABASE_NAME,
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
  const definitionOf = (name: string): Definition | undefined => ownValue(state.definitions, name);
  // dbt refuses a relation that is spelled otherwise than its model.
  const locationsFor = (name: string): TableLocation[] => (definitionOf(name) ? [definitionOf(name)!] : locationsOf(name));

  const setup = await statementsOf(connection, state.setup);
  const waitingSetup = await inAnyOrder(setup, (run) => run());
  const locations = relations.flatMap(({ name }) => locationsFor(name));
  for (const schema of new Set([...locations.map((location) => location.schema), SOURCES_SCHEMA]))
    await connection.run(`create schema if not exists ${quotedName(schema)}`);
  for (const [i, relation] of relations.entries())
    if (relation.role === 'source' || relation.role === 'stub') await createGivenView(connection, relation, locationsFor(relation.name), i);

  const own = relations.filter(({ role }) => role === 'table' || role === 'view').map(({ name }) => name);
  const defined = own.filter((name) => fits(definitionOf(name), stored[name]!));
  const copyPlainly = (name: string) => connection.run(`create table ${nameSql(locationsFor(name)[0]!)} as from ${rowsSql(name)}`);
  for (const name of own) if (!defined.includes(name)) await copyPlainly(name);
  const restore = (name: string) => restoreRelation(connection, name, definitionOf(name)!, stored[name]!.query === null);
  const failed = await inAnyOrder([...defined, ...waitingSetup.keys()], (step) => (typeof step === 'string' ? restore(step) : step()));

  const created: CreatedDatabase = { restored: new Set(own), warnings: [] };
  for (const [step, error] of failed) {
    const why = withoutSql(duckDbMessage(error)).split('\n', 1)[0];
    if (typeof step !== 'string') created.warnings.push(`a macro, type or sequence of the last run is lost: ${why}`);
    else if (stored[step]!.query !== null) created.restored.delete(step);
    else {
      await copyPlainly(step);
      created.warnings.push(`${step} has lost its constraints, defaults and indexes: ${why}`);
    }
  }
  await connection.run(`use memory; detach ${DATABASE_NAME}`);
  return created;
}

const rowsSql = (name: string): string => `temp.main.${quotedName(portOf(name))}`;

async function statementsOf(connection: DuckDBConnection, sql: string | undefined): Promise<(() => Promise<unknown>)[]> {
  if (!sql) return [];
  const { count } = await connection.extractStatements(sql);
  // A statement can be prepared only once.
  return Array.from({ length: count }, (_, i) => async () => (await (await connection.extractStatements(sql)).prepare(i)).run());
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

async function restoreRelation(connection: DuckDBConnection, name: string, definition: Definition, hasRows: boolean): Promise<void> {
  const [create, ...indexes] = definition.statements;
  await connection.run('begin');
  try {
    await connection.run(create!);
    if (hasRows) {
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

/** Those that are not generated. */
async function storedColumnsOf(connection: DuckDBConnection, definition: Definition): Promise<string[]> {
  const described = await select<{ name: string }>(connection, `select column_name as name from (describe ${nameSql(definition)})`);
  const [create] = definition.statements;
  const isGenerated = async (column: string): Promise<boolean> => {
    const insert = `insert into ${nameSql(definition)} (${quotedName(column)}) values (null)`;
    const prepared = await connection.prepare(insert).catch(() => undefined);
    prepared?.destroySync();
    return !prepared;
  };
  const names: string[] = [];
  for (const { name } of described) if (!(create!.includes('GENERATED') && (await isGenerated(name)))) names.push(name);
  return names;
}
