import { createHash } from 'node:crypto';
import { type DuckDBConnection, DuckDBInstance, VARCHAR } from '@duckdb/node-api';
import { quoted } from '../../fuxi/client.ts';
import type { Edit } from '../core/edited-sql.ts';
import { sqlTokens, type Token } from '../core/sql-tokens.ts';
import { DEFAULT_SCHEMA, partsOf } from '../core/table-name.ts';
import { typesByName } from '../engine/types-by-name.ts';
import type { PreparedSql, SqlSession } from '../session-contract.ts';
import { catalogueEdits } from './catalogue-edits.ts';
import { isCatalogueQuery, usesCatalogue } from './catalogue-query.ts';
import { type CatalogueFacts, catalogueDefinitions, OWN_TABLES } from './catalogue-views.ts';
import { prepareInDuckDb } from './duckdb-statement.ts';
import { modifierOf, postgresTypeOf } from './postgres-types.ts';
import { readSchemas, readTables } from './read-tables.ts';

/** The first numbers belong to Postgres itself. */
const OID_MIN = 16_384;
/** Clients ask many questions at once, and others may make tables at any time. */
const FRESH_MS = 5_000;

/** Answers questions about the catalogue from a small DuckDB, which is opened for the first of them. It knows the engine's tables, but has none of their rows. */
export class SessionCatalogue implements Pick<SqlSession, 'prepare'> {
  readonly #engine: SqlSession;
  readonly #user: string;
  readonly #definitions: Map<string, string>;
  readonly #made = new Set<string>();
  #opening: Promise<{ instance: DuckDBInstance; connection: DuckDBConnection }> | undefined;
  #freshUntilMs = 0;

  constructor(engine: SqlSession, facts: CatalogueFacts) {
    this.#engine = engine;
    this.#user = facts.user;
    this.#definitions = catalogueDefinitions(facts);
  }

  /** Whether a query asks about the catalogue. A user's table can have a name that begins with `pg_`. Then there is no such table here, and the engine must answer. */
  knows(tokens: readonly Token[]): boolean {
    return isCatalogueQuery(tokens, (name) => this.#definitions.has(name));
  }

  /** The edits that a statement needs, after everything that it names is there. */
  async edit(tokens: readonly Token[]): Promise<Edit[]> {
    const { connection } = await this.#open();
    const edits = usesCatalogue(tokens) ? catalogueEdits(tokens, (name) => this.#definitions.has(name)) : [];
    const named = tokens.filter(({ kind }) => kind !== 'string').map(({ value }) => value);
    for (const name of [...named, ...edits.flatMap(({ text }) => text.match(/\w+/g) ?? [])]) await this.#make(connection, name);
    if (usesCatalogue(tokens) && performance.now() >= this.#freshUntilMs) await this.#readTables(connection);
    return edits;
  }

  async prepare(sql: string): Promise<PreparedSql> {
    return prepareInDuckDb((await this.#open()).connection, sql);
  }

  /** Tables may have changed. */
  refresh(): void {
    this.#freshUntilMs = 0;
  }

  async close(): Promise<void> {
    const opened = await this.#opening?.catch(() => undefined);
    opened?.connection.closeSync();
    opened?.instance.closeSync();
  }

  #open(): Promise<{ instance: DuckDBInstance; connection: DuckDBConnection }> {
    return (this.#opening ??= openDuckDb());
  }

  async #make(connection: DuckDBConnection, name: string): Promise<void> {
    const definition = this.#definitions.get(name);
    if (definition === undefined || this.#made.has(name)) return;
    this.#made.add(name);
    for (const token of sqlTokens(definition)) if (token.kind === 'word') await this.#make(connection, token.value);
    await connection.run(definition);
  }

  async #readTables(connection: DuckDBConnection): Promise<void> {
    const tables = await readTables(this.#engine);
    const types = await typesByName(connection, new Set(tables.flatMap(({ columns }) => columns.map(({ type }) => type))));
    const tableRows = tables.map(({ name, columns, rows, bytes, owner, comment, isView, isWritable }) =>
      sqlRow([
        oidOf(name),
        partsOf(name).schema,
        partsOf(name).table,
        columns.length,
        rows,
        bytes,
        owner ?? this.#user,
        comment,
        isView,
        isWritable,
      ]),
    );
    const columnRows = tables.flatMap(({ name: table, columns }) =>
      columns.map(({ name, type, comment }, i) => {
        // What is not known here is shown as text.
        const known = types.get(type) ?? VARCHAR;
        return sqlRow([oidOf(table), name, i + 1, postgresTypeOf(known).oid, modifierOf(known), comment]);
      }),
    );
    const schemas = (await readSchemas(this.#engine)).filter(({ name }) => name !== DEFAULT_SCHEMA);
    const schemaRows = schemas.map(({ name, owner }) => sqlRow([oidOf(`${name}.`), name, owner ?? this.#user]));
    await connection.run('truncate own_tables; truncate own_columns; truncate own_schemas');
    if (schemas.length > 0) await connection.run(`insert into own_schemas values ${schemaRows.join(', ')}`);
    if (tables.length > 0) await connection.run(`insert into own_tables values ${tableRows.join(', ')}`);
    if (columnRows.length > 0) await connection.run(`insert into own_columns values ${columnRows.join(', ')}`);
    this.#freshUntilMs = performance.now() + FRESH_MS;
  }
}

const sqlRow = (values: readonly (string | number | boolean | null)[]): string =>
  `(${values.map((value) => (typeof value === 'string' ? quoted(value) : String(value))).join(', ')})`;

async function openDuckDb(): Promise<{ instance: DuckDBInstance; connection: DuckDBConnection }> {
  const settings = {
    threads: '1',
    memory_limit: '256MB',
    autoinstall_known_extensions: 'false',
    autoload_known_extensions: 'false',
  };
  const instance = await DuckDBInstance.create(':memory:', settings);
  const connection = await instance.connect();
  // Clients write what runs here. It must reach neither files nor the network, nor fill the disk.
  await connection.run(
    `set temp_directory = ''; set enable_external_access = false; set errors_as_json = true; set lock_configuration = true; ${OWN_TABLES}`,
  );
  return { instance, connection };
}

/** The same for each connection, since some clients use several for one question. */
const oidOf = (name: string): number => OID_MIN + (createHash('sha256').update(name).digest().readUInt32BE() >>> 2);
