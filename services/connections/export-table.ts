/** What an export needs from each kind of database. */
import { quotedName } from '../base/sql-quote.ts';
import { ConnectionError } from './contract.ts';
import type { OutgoingColumn } from './core/outgoing-columns.ts';
import type { DatabaseKind } from './database-contract.ts';
import type { TextRow } from './database-socket.ts';

export interface TargetColumn {
  name: string;
  type: string;
  /** The type without domains and modifiers. */
  baseType: string;
  collation: string | null;
}

export interface Assignment {
  from: OutgoingColumn;
  to: TargetColumn;
  isKey: boolean;
}

export interface TableDescription {
  /** A table that is created again gets another one, and in MySQL also one that is altered. */
  id: string;
  columns: TargetColumn[];
}

/** The SQL that differs between databases. The target has the alias `t`. */
export interface ExportDialect {
  quote(name: string): string;
  sameKeySql(key: readonly Assignment[]): string;
  /** A staged value, with the type of its column in the target. */
  stagedValueSql(assignment: Assignment): string;
  /** A hash of 60 bits, as a bigint. */
  hashSql(values: readonly [sql: string, column: TargetColumn][]): string;
  /** A value as the text from which `keyValueSql` makes it again. */
  keyTextSql(sql: string, column: TargetColumn): string;
  keyValueSql(text: string, column: TargetColumn): string;
  /** Aggregates the column `hash` into a text. */
  packedHashesSql: string;
  /** Joins the rows `unpacked (hash)` of such a text with another table. */
  joinUnpackedSql(packedSql: string, otherSql: string): string;
}

/** In a dry run, the server only checks the statements that would change something, and nobody else sees a created table. */
export type OpenExport = (options: { isDryRun: boolean }) => Promise<ExportDatabase>;

export interface ExportDatabase {
  table(name: string): Promise<ExportTable>;
  /** Creates the marker tables if necessary, and waits for other exports to these tables. */
  lock(tables: readonly ExportTable[]): Promise<void>;
  /** Commits all of `work`, or nothing. */
  transact(work: () => Promise<void>): Promise<void>;
  /** Rolls back what is not committed, and lets the next export begin. */
  release(): Promise<void>;
}

export interface TableOptions {
  isDryRun: boolean;
  /** A new name for a temporary table, which ends with the export. */
  temporaryName(): string;
}

export interface ExportTable {
  kind: DatabaseKind;
  dialect: ExportDialect;
  schema: string;
  name: string;
  sql: string;
  markersSql: string;
  /** The temporary table of the checked rows, with its alias. */
  stagedSql: string;
  query(sql: string): Promise<TextRow[]>;
  literal(text: string): string;
  /** The DuckDB statement that writes the file for `load`. */
  fileSql(columns: readonly OutgoingColumn[], rows: string, path: string): string;
  hasMarkers(): Promise<boolean>;
  /** Undefined if the table is missing. */
  describe(): Promise<TableDescription | undefined>;
  /** A table whose rows a delete would change, besides the `cleared` ones. */
  cascadesTo(cleared: readonly ExportTable[]): Promise<string | undefined>;
  load(columns: readonly OutgoingColumn[], path: string): Promise<void>;
  create(columns: readonly OutgoingColumn[], key: readonly OutgoingColumn[]): Promise<void>;
  addColumns(columns: readonly OutgoingColumn[]): Promise<void>;
  /** Refuses loaded values that the table would change, and keys that it can't tell apart. */
  check(assignments: readonly Assignment[]): Promise<void>;
  /** Stores the distinct results of a query. @returns a temporary table with the primary key `hash` */
  storeHashes(sql: string): Promise<string>;
  /** Removes the staged rows whose row in the target meets the condition. */
  unstage(key: readonly Assignment[], conditionSql: string): Promise<void>;
  clear(): Promise<void>;
  /** Updates the rows whose key exists, and inserts the others. */
  write(assignments: readonly Assignment[]): Promise<void>;
  /** Keeps generated ids from repeating the written ones. @returns warnings */
  advanceSequences(assignments: readonly Assignment[]): Promise<string[]>;
}

export function refuse(reason: string): never {
  throw new ConnectionError('Refused', reason);
}

export const changedValue = ({ name, type }: TargetColumn, { given, kept }: TextRow): ConnectionError =>
  new ConnectionError(
    'Refused',
    `the column ${quotedName(name)} of type ${type} would store ${JSON.stringify(given)} as ${JSON.stringify(kept)}; cast or round the value in SQL, or change the column's type`,
  );

export const mergedKeys = (key: readonly Assignment[], { given }: TextRow): ConnectionError =>
  new ConnectionError(
    'Refused',
    `the table can't tell the key ${JSON.stringify(given)} from one that is spelled differently; normalise the keys in SQL, or give ${key.map(({ to }) => quotedName(to.name)).join(', ')} a type and collation that compare exactly`,
  );
