/** Reads the types, sequences and macros that a program has left in its private database. */

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { FuxiError } from '../contract.ts';
import type { Namespace } from '../duckdb-contract.ts';
import { withExactMacros } from './exact-sql.ts';
import { IN_FILES, type LeftRelation } from './list-database.ts';
import { inAnyOrder, nameSql, namespaceSql, select } from './sql-steps.ts';

const COPY = 'feitian.setup';

/** The statements that create them. DuckDB prints these whole only in an export. Errors: InvalidJob. */
export async function readSetup(
  connection: DuckDBConnection,
  database: string,
  relations: readonly LeftRelation[],
  directory: string,
): Promise<string | undefined> {
  const objects = await select<Namespace & { name: string }>(
    connection,
    `select database_name as database, schema_name as schema, type_name as name from duckdb_types() where ${IN_FILES} and not internal
      union all select database_name, schema_name, sequence_name from duckdb_sequences() where ${IN_FILES}
      union all select database_name, schema_name, function_name from duckdb_functions() where ${IN_FILES}`,
  );
  if (objects.length === 0) return undefined;
  const outside = objects.find((object) => object.database !== database);
  if (outside)
    throw new FuxiError(
      'InvalidJob',
      `the program has created ${outside.name} in the database ${outside.database}, but only ${database} keeps types, sequences and macros; create it there`,
    );

  await connection.run(
    `attach ':memory:' as ${quotedName(COPY)}; copy from database ${quotedName(database)} to ${quotedName(COPY)} (schema)`,
  );
  const left = await inAnyOrder(
    relations.filter((relation) => relation.database === database),
    (each) => connection.run(`drop ${each.isView ? 'view' : 'table'} ${nameSql({ ...each, database: COPY })}`),
  );
  for (const error of left.values()) throw error;
  // The next run gets the other schemas from the cluster, if they still exist.
  const schemas = await select<Namespace>(
    connection,
    `select database_name as database, schema_name as schema from duckdb_schemas() where database_name = ${quoted(COPY)} and not internal`,
  );
  for (const each of schemas)
    if (!objects.some(({ schema }) => schema === each.schema)) await connection.run(`drop schema ${namespaceSql(each)}`);
  await connection.run(`export database ${quotedName(COPY)} to ${quoted(join(directory, 'setup'))}; detach ${quotedName(COPY)}`);
  return withExactMacros(connection, database, await readFile(join(directory, 'setup/schema.sql'), 'utf8'));
}
