/** Turns what a program has left in its private database into changes of relations, and uploads the tables that have changed. */

import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { asWarnings, joinNotes, type Notes } from '../../base/notes.ts';
import { FuxiError } from '../contract.ts';
import { layoutOf } from '../core/duckdb/layout.ts';
import { catalogueNameOf, MAIN, nameProblem, ownSchemaOf, SOURCES_SCHEMA, schemaProblem, VIEW_ROWS_SCHEMA } from '../core/duckdb/names.ts';
import {
  catalogueName,
  type DatabaseResult,
  type DltState,
  type GivenDatabase,
  type PrivateDatabase,
  RELATIONS_MAX,
  type ResultRelation,
} from '../duckdb-contract.ts';
import type { CopyWorkspace, RelationWriter } from '../engine-contract.ts';
import { schemaOfTable } from '../mirror-contract.ts';
import { type CreatedDatabase, GIVEN_VIEW_MARKERS } from './create-database.ts';
import { assertKeptCursors, DLT_DIRECTORY, DLT_LOADS_TABLE, DLT_STATE_TABLE, loadsOf, readDltState } from './dlt-state.ts';
import { type LeftRelation, listRelations } from './list-database.ts';
import { RelationReader } from './read-relation.ts';
import { readSetup } from './read-setup.ts';
import type { DbtBuild } from './run-dbt.ts';
import { checksumOf, nameSql } from './sql-steps.ts';
import { builtInFunctions } from './store-view.ts';

export interface LeftDatabase {
  duckdb: PrivateDatabase;
  given: GivenDatabase;
  /** `dltLoads` is the `loadsOf` the given tables, if dlt has loaded them. */
  created: CreatedDatabase & { dltLoads?: string | undefined };
  /** The directory of the files. */
  home: string;
  dbt?: Pick<DbtBuild, 'models' | 'replacedStubs' | 'viewSettings'> | undefined;
  /** Its connection has the files attached. */
  workspace: CopyWorkspace;
  /** To a DuckDB without the files. */
  plain: DuckDBConnection;
  writer: RelationWriter;
}

/** All relations of the files that have a name in the cluster. */
export interface LeftRelations {
  named: Map<string, LeftRelation>;
  /** The tables among them that have only their columns. */
  stubs: Set<string>;
  /** By view: the table in which the driver has stored its rows. */
  viewRows: Map<string, LeftRelation>;
}

type Changes = Pick<DatabaseResult, 'setup' | 'dlt' | 'relations' | 'dropped'> & Notes;

export async function readDatabase(left: LeftDatabase): Promise<Changes> {
  const { given, created, workspace, duckdb, dbt } = left;
  const all = await listRelations(workspace.connection);
  const found = nameRelations(left, all);
  const own = await ownRelations(left, found);
  const dlt = await readDlt(left, found);
  const reader = new RelationReader(left, found, await builtInFunctions(workspace.connection));
  const relations: ResultRelation[] = [];
  for (const name of own) relations.push(...(await reader.read(name)));
  const dropped = [...created.restored, ...(dbt?.replacedStubs ?? [])].filter((name) => !found.named.has(name));
  const warnings = dropped.map((name) => `the program has dropped ${name}, but it stays published; drop it in SQL if nothing needs it`);
  if (own.length === 0 && !duckdb.dbt) warnings.push('the program has left no table in the file FEITIAN_DUCKDB, so nothing is published');
  const setup = await readSetup(workspace.connection, layoutOf(given).database, all, workspace.directory);
  return { setup, dlt, relations, dropped, ...joinNotes(asWarnings([...warnings, ...reader.warnings]), reader.notes) };
}

/** Writes these relations whole, and as tables. */
export async function readFailingRows(left: LeftDatabase, names: readonly string[]): Promise<ResultRelation[]> {
  const found = nameRelations(left, await listRelations(left.workspace.connection));
  const reader = new RelationReader(left, found, new Set());
  const relations: ResultRelation[] = [];
  for (const name of names) relations.push(await reader.readRows(name));
  return relations;
}

const refuse = ({ schema, table }: LeftRelation, why: string): FuxiError =>
  new FuxiError('InvalidJob', `the program has written ${schema}.${table}, ${why}`);

/** Errors: InvalidJob. */
function nameRelations({ duckdb, created, dbt }: LeftDatabase, all: readonly LeftRelation[]): LeftRelations {
  // dlt merges through a schema of this name.
  const unpublished = [SOURCES_SCHEMA, VIEW_ROWS_SCHEMA, ...(duckdb.dbt ? [] : [`${duckdb.schema}_staging`])];
  const named = new Map<string, LeftRelation>();
  for (const relation of all.filter((each) => !unpublished.includes(each.schema.toLowerCase()))) {
    const name = catalogueNameOf(duckdb, relation);
    const other = named.get(name);
    if (other) {
      const both = [other, relation].map(({ database, schema, table }) => `${database}.${schema}.${table}`).join(' and ');
      throw new FuxiError('InvalidJob', `the program has ${both}, which are both ${name} in the cluster; give one of them another name`);
    }
    named.set(name, relation);
  }
  const replaced = new Set(dbt?.replacedStubs);
  const stubs = new Set(created.stubs.map(({ name }) => name).filter((name) => !replaced.has(name)));
  const viewRows = new Map(all.filter(({ schema }) => schema === VIEW_ROWS_SCHEMA).map((rows) => [rows.table, rows]));
  return { named, stubs, viewRows };
}

/** The names of the relations that the program has made, or has changed. Errors: InvalidJob. */
async function ownRelations(left: LeftDatabase, { named, stubs }: LeftRelations): Promise<string[]> {
  const { duckdb, given } = left;
  const unwritable = new Set(given.relations.flatMap(({ name, role, isView }) => (role === 'source' && !isView ? name : [])));
  const own: string[] = [];
  for (const [name, relation] of named) {
    if (stubs.has(name) || (await isAsGiven(left, name, relation))) continue;
    const problem = nameProblem(relation.table) ?? nameProblem(relation.schema) ?? schemaProblem(schemaOfTable(name));
    if (problem) throw refuse(relation, `whose name the cluster can't have, ${problem}`);
    if (!duckdb.dbt && schemaOfTable(name) !== ownSchemaOf(duckdb))
      throw refuse(
        relation,
        `but its output is the schema ${duckdb.schema}; write to that, or to ${MAIN}. In dlt, that is the dataset_name`,
      );
    if (unwritable.has(name))
      throw refuse(relation, 'which it can only read, because the table has partitions, or gets its rows from an earlier task or trial');
    own.push(name);
  }
  if (own.length > RELATIONS_MAX)
    throw new FuxiError('InvalidJob', `the program has written ${own.length} tables and views; at most ${RELATIONS_MAX} are allowed`);
  return own;
}

/** Whether it is a relation of the cluster that the program has at most read. */
async function isAsGiven({ created, dbt, workspace }: LeftDatabase, name: string, relation: LeftRelation): Promise<boolean> {
  if (relation.isView) return GIVEN_VIEW_MARKERS.some((marker) => relation.statements[0]!.includes(marker));
  const checksum = created.checksums.get(name);
  if (checksum === undefined || (dbt && Object.hasOwn(dbt.models, name))) return false;
  return checksum === (await checksumOf(workspace.connection, relation));
}

/** Errors: InvalidJob. */
async function readDlt({ duckdb, created, home, workspace }: LeftDatabase, { named }: LeftRelations): Promise<DltState | undefined> {
  const { connection } = workspace;
  const tableOf = (table: string) => named.get(catalogueName(`${ownSchemaOf(duckdb)}.${table}`));
  const loads = tableOf(DLT_LOADS_TABLE);
  const states = tableOf(DLT_STATE_TABLE);
  if (states && created.dltLoads !== undefined) await assertKeptCursors(connection, nameSql(states), created.dltLoads);
  return loads && readDltState(join(home, DLT_DIRECTORY), await loadsOf(connection, nameSql(loads)));
}
