/** The syntax trees of DDL and DML statements, which the code calls *changes*. read-change.ts parses them. */
import type { FileFormat } from './format-of-name.ts';
import type { FileReading } from './read-file-options.ts';

/** A span of the statement's text that holds a query or an expression. DuckDB's parser checks it. */
export interface SqlSpan {
  readonly start: number;
  readonly end: number;
}

export interface ColumnDefinition {
  name: string;
  type: SqlSpan;
  isRequired: boolean;
  default?: SqlSpan;
  /** The column is in a primary, unique or foreign key. */
  isKey?: true;
}

/** The last part of a new name, if it is quoted and has capitals. */
export interface Spelled {
  spelling?: string;
}

interface NewTable extends Spelled {
  table: string;
  ifNotExists: boolean;
  replaces?: true;
  partitionedBy: string[];
}

/** `from` has the other tables of `update … from` and `delete … using`. */
export interface RowChoice {
  table: string;
  alias?: string;
  from?: SqlSpan;
  where?: SqlSpan;
  returning?: SqlSpan;
}

/** A `when` clause of `merge`. Without `columns`, there is a value for each of the table's. */
export interface RowAction {
  kind: 'update' | 'delete' | 'insert' | 'nothing';
  isMatched: boolean;
  condition?: SqlSpan;
  columns?: string[];
  values: SqlSpan[];
}

/** An entry of a `partition (…)` clause. Without a value, it is a dynamic partition, taken from the rows. */
export interface PartitionChoice {
  column: string;
  value?: SqlSpan;
}

/** What `copy … to` writes. */
export interface CopyTarget {
  path: string;
  format: FileFormat;
  /** An existing file may be replaced. */
  overwrites: boolean;
  /** COPY options passed to DuckDB. */
  options: [name: string, value: string][];
}

export interface FunctionDefinition {
  name: string;
  parameters: { name: string; type: SqlSpan }[];
  returns: SqlSpan;
  language: 'python' | 'typescript';
  code: string;
  isStrict: boolean;
}

/** A parsed DDL or DML statement. Table and function names are lowercase. */
export type Change =
  | { kind: 'several'; changes: Change[] }
  | ({ kind: 'create table'; columns: ColumnDefinition[]; like?: { table: string; hasDefaults: boolean; hasComments: boolean } } & NewTable)
  | ({ kind: 'create table as'; query: SqlSpan } & NewTable)
  | {
      kind: 'insert';
      table: string;
      overwrites: boolean;
      partition?: PartitionChoice[];
      columns?: string[];
      isByName: boolean;
      query: SqlSpan;
      /** Set if the query is only `values (…), (…)`. */
      rows?: SqlSpan[][];
      /** With `default values`, `rows` has one row that is only the keyword `default`. */
      isDefaultRow?: true;
      returning?: SqlSpan;
    }
  | { kind: 'create index'; table: string; isUnique?: true }
  | ({ kind: 'delete' } & RowChoice)
  | ({ kind: 'update'; set: { column: string; value: SqlSpan }[] } & RowChoice)
  | { kind: 'merge'; table: string; alias?: string; source: SqlSpan; sourceName: string; on: SqlSpan; actions: RowAction[] }
  | { kind: 'truncate'; table: string }
  | { kind: 'drop table'; table: string; ifExists: boolean; cascades?: true }
  | { kind: 'drop view'; table: string; ifExists: boolean; cascades?: true }
  | { kind: 'add column'; table: string; column: ColumnDefinition; ifNotExists: boolean }
  | { kind: 'drop column'; table: string; column: string; ifExists: boolean; cascades?: true }
  | { kind: 'rename column'; table: string; column: string; to: string }
  | { kind: 'alter type'; table: string; column: string; type: SqlSpan; using?: SqlSpan }
  | { kind: 'set default'; table: string; column: string; value?: SqlSpan }
  | { kind: 'drop not null'; table: string; column: string }
  | { kind: 'add key'; table: string; columns: string[] }
  | ({ kind: 'rename table'; table: string; to: string } & Spelled)
  | ({ kind: 'create view'; table: string; ifNotExists: boolean; replaces: boolean; query: SqlSpan } & Spelled)
  | ({ kind: 'copy to' } & ({ query: SqlSpan } | { table: string; columns?: string[] }) & CopyTarget)
  | { kind: 'copy from'; table: string; columns?: string[]; files: FileReading }
  | { kind: 'copy stdin'; table: string; columns?: string[] }
  | ({ kind: 'create schema'; name: string; ifNotExists: boolean } & Spelled)
  | { kind: 'drop schema'; name: string; ifExists: boolean; cascades?: true }
  | { kind: 'comment'; table: string; column?: string; text: string | null }
  | ({ kind: 'create function'; replaces: boolean } & FunctionDefinition)
  | { kind: 'drop function'; name: string; ifExists: boolean };

export type ChangeOf<Kind extends Change['kind']> = Extract<Change, { kind: Kind }>;
