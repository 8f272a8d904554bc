/** Looks up the tables, views and functions of a query in the catalogue, and follows views. Jobs and the SQL service both do it here. */

import type { DuckDBConnection } from '@duckdb/node-api';
import { SqlError } from '../contract.ts';
import { refuseEmptyList } from '../core/catalogue-names.ts';
import type { Edit } from '../core/edited-sql.ts';
import type { OtsName } from '../core/ots-name.ts';
import { POSTGRES_FUNCTIONS, postgresFunctionEdits } from '../core/postgres-functions.ts';
import type { StoredTable } from '../core/stored-table.ts';
import { catalogueName } from '../core/table-name.ts';
import type { FunctionStore, StoredFunction } from '../store/function-store.ts';
import type { Catalogue } from '../store/table-store.ts';
import type { NamedFiles, NamingOptions } from './name-tables.ts';
import type { NamedState } from './named-states.ts';
import { readStatement, type Statement } from './read-statement.ts';

export interface NameCatalogue extends Pick<Catalogue, 'read' | 'readAt'> {
  functions: Pick<FunctionStore, 'read'>;
}

/** Each method may refuse by throwing. */
export interface NameGuard {
  files(named: NamedFiles): void;
  table(name: string): void;
  missingTable(name: string): Promise<void>;
  function(name: string): void;
  state(state: NamedState): Promise<void>;
}

interface NameContext extends Pick<NamingOptions, 'prefix'> {
  connection: DuckDBConnection;
  catalogue: NameCatalogue;
  guard?: NameGuard;
}

type References = Pick<Statement, 'files' | 'states' | 'names' | 'otsNames' | 'calls' | 'catalogueViews'>;

/** Reads all definitions in one query, so from one Postgres snapshot. If views lead to more tables, it starts over with all of them. */
export async function resolveNames(context: NameContext, references: References, known: readonly string[] = []): Promise<ResolvedNames> {
  const found = new ResolvedNames(context);
  await found.load([...known, ...references.names.map(catalogueName)]);
  const { size } = found.stored;
  await found.add(references);
  return found.stored.size === size ? found : resolveNames(context, references, [...found.stored.keys()]);
}

/** The edits that rewrite the calls of Postgres functions such as `to_char`, unless a user has defined a function of that name. */
export async function builtInFunctionEdits({ functions }: NameCatalogue, sql: string): Promise<Edit[]> {
  if (!new RegExp(POSTGRES_FUNCTIONS.join('|'), 'i').test(sql)) return [];
  const defined = (await functions.read(POSTGRES_FUNCTIONS)).map(({ name }) => name);
  return postgresFunctionEdits(
    sql,
    POSTGRES_FUNCTIONS.filter((name) => !defined.includes(name)),
  );
}

export class ResolvedNames {
  readonly files = new Map<string, NamedFiles>();
  readonly states: NamedState[] = [];
  readonly stored = new Map<string, StoredTable>();
  readonly names = new Set<string>();
  readonly otsNames: OtsName[] = [];
  /** The rewritten queries by name, in dependency order. */
  readonly views = new Map<string, string>();
  /** Those of `information_schema` and `pg_catalog`. The caller adds their rows. */
  readonly catalogueViews = new Set<string>();
  readonly functions = new Map<string, StoredFunction>();
  readonly #enteredViews = new Set<string>();
  readonly #context: NameContext;

  constructor(context: NameContext) {
    this.#context = context;
  }

  async add({ files, states, names, otsNames, calls, catalogueViews }: References): Promise<void> {
    const { catalogue, guard } = this.#context;
    for (const named of files) {
      guard?.files(named);
      refuseCaseClash(this.files.get(named.name.toLowerCase()), named);
      this.files.set(named.name.toLowerCase(), named);
    }
    for (const state of states) await guard?.state(state);
    this.otsNames.push(...otsNames);
    this.states.push(...states);
    for (const view of catalogueViews) this.catalogueViews.add(view);
    for (const udf of await catalogue.functions.read(calls)) {
      guard?.function(udf.name);
      this.functions.set(udf.name, udf);
    }
    await this.load(names.map(catalogueName));
    for (const name of names) {
      this.names.add(name);
      if (!this.stored.has(catalogueName(name))) refuseEmptyList(name);
      const query = this.stored.get(catalogueName(name))?.query;
      if (query && !this.views.has(name)) await this.#addView(name, query).catch((error) => Promise.reject(inView(name, error)));
    }
  }

  async load(names: readonly string[]): Promise<void> {
    const { catalogue, guard } = this.#context;
    const missing = names.filter((name) => !this.stored.has(name));
    const found = new Map((missing.length > 0 ? await catalogue.read(missing) : []).map((table) => [table.name, table]));
    // The refusal names the first table of the query, whichever of them exist.
    for (const name of new Set([...missing, ...found.keys()])) {
      if (found.has(name)) guard?.table(name);
      else await guard?.missingTable(name);
    }
    for (const table of found.values()) this.stored.set(table.name, table);
  }

  async #addView(name: string, query: string): Promise<void> {
    const { connection, prefix = '' } = this.#context;
    if (this.#enteredViews.has(name)) throw new SqlError('InvalidSql', 'it reads itself');
    this.#enteredViews.add(name);
    const statement = await readStatement(connection, query, { scope: `${this.#enteredViews.size}.`, prefix });
    await this.add(statement);
    this.views.set(name, statement.query);
  }
}

/** Refuses two paths that differ only in case, because DuckDB's table names are case-insensitive. */
function refuseCaseClash(known: NamedFiles | undefined, { name, position }: NamedFiles): void {
  if (!known || known.name === name) return;
  const hint = "Name one of them with a function, such as read_csv('…').";
  throw new SqlError('InvalidSql', `${known.name} and ${name} differ only in capital letters`, { details: { position, hint } });
}

/** Names the view in an error and drops the position, which would refer to the view's text. */
function inView(name: string, error: unknown): unknown {
  if (!(error instanceof SqlError)) return error;
  const { position: _, ...details } = error.details;
  return new SqlError(error.code, `the view ${name}: ${error.reason}`, { cause: error, details });
}
