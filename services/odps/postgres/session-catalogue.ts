import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type DuckDBConnection, DuckDBInstance, VARCHAR } from '@duckdb/node-api';
import { FIXED_LOCALE_SQL, quoted } from '../../datasets/client.ts';
import type { Edit } from '../core/edited-sql.ts';
import { sqlTokens, type Token } from '../core/sql-tokens.ts';
import { DEFAULT_SCHEMA, isTemporary, splitTableName, TEMPORARY_SCHEMA } from '../core/table-name.ts';
import { typesByName } from '../engine/types-by-name.ts';
import type { PreparedSql, SqlSession } from '../session-contract.ts';
import { catalogueEdits } from './catalogue-edits.ts';
import { isCatalogueQuery, usesCatalogue } from './catalogue-query.ts';
import { type ConnectionInfo, CREATE_BASE_TABLES, catalogueDefinitions } from './catalogue-views.ts';
import { prepareInDuckDb } from './duckdb-statement.ts';
import { modifierOf, postgresTypeOf } from './postgres-types.ts';
import type { Listing } from './read-tables.ts';

/** Lower oids are reserved for Postgres' built-in objects. */
const OID_MIN = 16_384;
/** Matches the base tables, which are filled with the SQL engine's metadata. All catalogue views about tables derive from them. */
const BASE_TABLE = /^own_(tables|columns|schemas|dependencies)$/;

type FixedInfo = Omit<ConnectionInfo, 'settings'>;

/** Emulates `pg_catalog` for one client in a small DuckDB, opened on first use. It has the metadata of the SQL engine's tables, but no rows. */
export class SessionCatalogue implements Pick<SqlSession, 'prepare'> {
  readonly #list: () => Promise<Listing>;
  readonly #fixedInfo: FixedInfo;
  readonly #currentSettings: () => ConnectionInfo['settings'];
  #settings: ConnectionInfo['settings'];
  #definitions: Map<string, string>;
  /** The views and macros created so far, and whether each reads the base tables. */
  readonly #created = new Map<string, boolean>();
  #opening: Promise<{ instance: DuckDBInstance; connection: DuckDBConnection }> | undefined;
  #loadedMetadata: unknown;
  /** Incremented whenever the contents of this catalogue's DuckDB change. */
  #version = 0;

  constructor(list: () => Promise<Listing>, fixedInfo: FixedInfo, settings: () => ConnectionInfo['settings']) {
    this.#list = list;
    this.#fixedInfo = fixedInfo;
    this.#currentSettings = settings;
    this.#settings = settings();
    this.#definitions = catalogueDefinitions({ ...fixedInfo, settings: this.#settings });
  }

  /** Whether a query targets the catalogue. If it names a user's table that starts with `pg_`, preparing fails here and the engine answers. */
  handles(tokens: readonly Token[]): boolean {
    return isCatalogueQuery(tokens, (name) => this.#definitions.has(name));
  }

  /** The rewrites that a catalogue query needs for DuckDB. */
  edit(tokens: readonly Token[]): Edit[] {
    return usesCatalogue(tokens) ? catalogueEdits(tokens, (name) => this.#definitions.has(name)) : [];
  }

  /** Each run sees the session's tables and settings as of that time. */
  async prepare(sql: string): Promise<PreparedSql> {
    const { connection } = await this.#open();
    await this.#createReferenced(connection, sql);
    let prepared = await prepareInDuckDb(connection, sql);
    let version = this.#version;
    return {
      ...prepared,
      run: async (values, signal) => {
        this.#updateSettings();
        if (await this.#createReferenced(connection, sql)) await this.#readTables(connection);
        // Prepare again, because a plan can depend on the rows that existed when it was made.
        if (version !== this.#version) {
          const next = await prepareInDuckDb(connection, sql);
          prepared.close();
          [prepared, version] = [next, this.#version];
        }
        return prepared.run(values, signal);
      },
      close: () => prepared.close(),
    };
  }

  async close(): Promise<void> {
    const opened = await this.#opening?.catch(() => undefined);
    opened?.connection.closeSync();
    opened?.instance.closeSync();
  }

  #open(): Promise<{ instance: DuckDBInstance; connection: DuckDBConnection }> {
    return (this.#opening ??= openDuckDb());
  }

  /** Creates the views and macros that a statement references. @returns whether it reads the base tables */
  async #createReferenced(connection: DuckDBConnection, sql: string): Promise<boolean> {
    let readsTables = false;
    for (const { kind, value } of sqlTokens(sql)) if (kind !== 'string' && (await this.#create(connection, value))) readsTables = true;
    return readsTables;
  }

  async #create(connection: DuckDBConnection, name: string): Promise<boolean> {
    const definition = this.#definitions.get(name);
    if (definition === undefined) return BASE_TABLE.test(name);
    if (!this.#created.has(name)) {
      // Mark it first to stop the recursion, since a definition contains its own name.
      this.#created.set(name, false);
      this.#created.set(name, await this.#createReferenced(connection, definition));
      await connection.run(definition);
    }
    return this.#created.get(name)!;
  }

  #updateSettings(): void {
    const settings = this.#currentSettings();
    if (isDeepStrictEqual(settings, this.#settings)) return;
    this.#definitions = catalogueDefinitions({ ...this.#fixedInfo, settings });
    this.#created.clear();
    this.#settings = settings;
    this.#version++;
  }

  async #readTables(connection: DuckDBConnection): Promise<void> {
    const { tables, schemas: allSchemas } = await this.#list();
    const schemas = allSchemas.filter(({ name }) => name !== DEFAULT_SCHEMA);
    if (tables.some(({ name }) => isTemporary(name))) schemas.push({ name: TEMPORARY_SCHEMA, owner: null });
    if (isDeepStrictEqual({ tables, schemas }, this.#loadedMetadata)) return;
    this.#loadedMetadata = undefined;
    this.#version++;
    const types = await typesByName(connection, new Set(tables.flatMap(({ columns }) => columns.map(({ type }) => type))));
    const tableRows = tables.map(({ name, spelling, columns, rows, bytes, owner, comment, isView, isWritable }) =>
      sqlRow([
        oidOf(name),
        asSpelled(
          splitTableName(name).schema,
          schemas.map((schema) => schema.name),
        ),
        asSpelled(splitTableName(name).table, [spelling]),
        columns.length,
        rows,
        bytes,
        owner ?? this.#fixedInfo.user,
        comment,
        isView,
        isWritable,
      ]),
    );
    const columnRows = tables.flatMap(({ name: table, columns }) =>
      columns.map(({ name, type, comment, isRequired, default: value }, i) => {
        // Unknown types are shown as text.
        const known = types.get(type) ?? VARCHAR;
        return sqlRow([oidOf(table), name, i + 1, postgresTypeOf(known).oid, modifierOf(known), comment, isRequired, value]);
      }),
    );
    const schemaRows = schemas.map(({ name, owner }) => sqlRow([oidOf(`${name}.`), name, owner ?? this.#fixedInfo.user]));
    const oids = new Map(tables.map(({ id, name }) => [id, oidOf(name)]));
    const dependencies = tables.flatMap(({ name, dependsOn }) =>
      dependsOn.flatMap((id) => (oids.has(id) ? [sqlRow([oidOf(name), oids.get(id)!])] : [])),
    );
    await connection.run('truncate own_tables; truncate own_columns; truncate own_schemas; truncate own_dependencies');
    if (dependencies.length > 0) await connection.run(`insert into own_dependencies values ${dependencies.join(', ')}`);
    if (schemas.length > 0) await connection.run(`insert into own_schemas values ${schemaRows.join(', ')}`);
    if (tables.length > 0) await connection.run(`insert into own_tables values ${tableRows.join(', ')}`);
    if (columnRows.length > 0) await connection.run(`insert into own_columns values ${columnRows.join(', ')}`);
    this.#loadedMetadata = { tables, schemas };
  }
}

const asSpelled = (name: string, spellings: readonly (string | null)[]): string =>
  spellings.find((each) => each?.toLowerCase() === name) ?? name;

const sqlRow = (values: readonly (string | number | boolean | null)[]): string =>
  `(${values.map((value) => (typeof value === 'string' ? quoted(value) : String(value))).join(', ')})`;

async function openDuckDb(): Promise<{ instance: DuckDBInstance; connection: DuckDBConnection }> {
  const settings = { threads: '1', memory_limit: '256MB', autoinstall_known_extensions: 'false', autoload_known_extensions: 'false' };
  const instance = await DuckDBInstance.create(':memory:', settings);
  const connection = await instance.connect();
  await connection.run(FIXED_LOCALE_SQL);
  // Clients' SQL runs here, so it must not reach files or the network, or fill the disk.
  await connection.run(
    `set temp_directory = ''; set enable_external_access = false; set errors_as_json = true; set lock_configuration = true; ${CREATE_BASE_TABLES}`,
  );
  return { instance, connection };
}

/** Oids are hashes, so they agree across connections. Some clients use several connections for one lookup. */
const oidOf = (name: string): number => OID_MIN + (createHash('sha256').update(name).digest().readUInt32BE() >>> 2);
