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

export interface ExportTable {
  kind: DatabaseKind;
  /** The table's name without its schema. */
  name: string;
  sql: string;
  markersSql: string;
  query(sql: string): Promise<TextRow[]>;
  literal(text: string): string;
  /** The DuckDB statement that writes the file for `load`. */
  fileSql(columns: readonly OutgoingColumn[], rows: string, path: string): string;
  /** Creates the marker table if necessary, and waits for other exports to this table. */
  lock(): Promise<void>;
  /** Undefined if the table is missing. A table that is created again gets another `id`, and in MySQL also one that is altered. */
  describe(): Promise<{ id: string; columns: TargetColumn[] } | undefined>;
  /** Another table whose rows a delete would change. */
  cascadesTo(): Promise<string | undefined>;
  load(columns: readonly OutgoingColumn[], path: string): Promise<void>;
  create(columns: readonly OutgoingColumn[], key: readonly OutgoingColumn[]): Promise<void>;
  addColumns(columns: readonly OutgoingColumn[]): Promise<void>;
  /** Refuses loaded values that the table would change, and keys that it can't tell apart. */
  check(assignments: readonly Assignment[]): Promise<void>;
  /** Commits all of `work`, or nothing. */
  transact(work: () => Promise<void>): Promise<void>;
  clear(): Promise<void>;
  /** Updates the rows whose key exists, and inserts the others. */
  write(assignments: readonly Assignment[]): Promise<void>;
  /** Rolls back what is not committed, and lets the next export begin. */
  release(): Promise<void>;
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
