/** Compares the tables and views of a DuckDB file with those of a cluster. Both sides answer the same SQL. */

import { DuckDBInstance } from '@duckdb/node-api';
import { quoted, quotedName } from '../../../services/base/sql-quote.ts';

export type Sql = (statement: string) => Promise<unknown[][]>;

export interface Comparison {
  /** How many tables and views the file has. */
  relations: number;
  /** The views of the file that are tables in the cluster, such as those that read a file of the project. */
  storedViews: string[];
  differences: Difference[];
}

export interface Difference {
  name: string;
  problem: string;
}

interface Relation {
  sqlName: string;
  isView: boolean;
}

/** @param directory where the file's views find their relative paths */
export async function withFile<T>(file: string, directory: string, use: (sql: Sql) => Promise<T>): Promise<T> {
  const instance = await DuckDBInstance.create(file);
  const connection = await instance.connect();
  try {
    await connection.run(`set TimeZone = 'UTC'; set file_search_path = ${quoted(directory)}`);
    return await use(async (statement) => (await connection.runAndReadAll(statement)).getRowsJson());
  } finally {
    connection.closeSync();
    instance.closeSync();
  }
}

/** @param otherNames what the cluster had before the project was built */
export async function compare(file: Sql, cluster: Sql, otherNames: ReadonlySet<string>): Promise<Comparison> {
  const expected = await listRelations(file);
  const published = await listRelations(cluster);
  const comparison: Comparison = { relations: expected.size, storedViews: [], differences: [] };
  for (const [name, relation] of expected) {
    const other = published.get(name);
    const problem = other ? await problemOf(file, relation, cluster, other) : 'the cluster lacks it';
    if (problem) comparison.differences.push({ name, problem });
    if (other && relation.isView && !other.isView) comparison.storedViews.push(name);
  }
  for (const name of published.keys())
    if (!expected.has(name) && !otherNames.has(name)) comparison.differences.push({ name, problem: 'only the cluster has it' });
  return comparison;
}

export async function listRelations(sql: Sql): Promise<Map<string, Relation>> {
  const rows = (await sql('select table_schema, table_name, table_type from information_schema.tables order by 1, 2')) as string[][];
  const relations = new Map<string, Relation>();
  for (const [schema, table, type] of rows) {
    const name = `${schema === 'main' ? 'public' : schema}.${table}`.toLowerCase();
    relations.set(name, { sqlName: `${quotedName(schema!)}.${quotedName(table!)}`, isView: type === 'VIEW' });
  }
  return relations;
}

async function problemOf(file: Sql, expected: Relation, cluster: Sql, published: Relation): Promise<string | undefined> {
  if (published.isView && !expected.isView) return 'it is a view in the cluster';
  const columns = await columnsOf(file, expected);
  const declared = columns.map((column) => column.join(' ')).join(', ');
  const found = (await columnsOf(cluster, published)).map((column) => column.join(' ')).join(', ');
  if (found !== declared) return `its columns are (${found}), and not (${declared})`;

  const names = columns.map(([name]) => name);
  const wanted = await checksumOf(file, expected, names);
  const given = await checksumOf(cluster, published, names);
  if (given.rows !== wanted.rows) return `it has ${given.rows} rows, and not ${wanted.rows}`;
  return given.sum === wanted.sum ? undefined : 'its rows have other values';
}

async function columnsOf(sql: Sql, { sqlName }: Relation): Promise<[name: string, type: string][]> {
  return (await sql(`describe ${sqlName}`)).map(([name, type]) => [String(name), String(type)]);
}

/** A sum of hashes, which does not depend on the order of the rows. */
async function checksumOf(sql: Sql, { sqlName }: Relation, columns: readonly string[]): Promise<{ rows: unknown; sum: unknown }> {
  const texts = columns.map((name) => `${quotedName(name)}::varchar`);
  const [answer] = await sql(`select count(*)::varchar, sum(hash([${texts.join(', ')}]::varchar))::varchar from ${sqlName}`);
  return { rows: answer?.[0], sum: answer?.[1] };
}
