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
  | { kind: 'create table'; table: string; ifNotExists: boolean; columns: ColumnDefinition[]; partitionedBy: string[] }
  | { kind: 'create table as'; table: string; ifNotExists: boolean; partitionedBy: string[]; query: SqlSpan }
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
    }
  | { kind: 'create index'; table: string }
  | { kind: 'delete'; table: string; alias?: string; where?: SqlSpan }
  | { kind: 'update'; table: string; alias?: string; set: { column: string; value: SqlSpan }[]; where?: SqlSpan }
  | { kind: 'truncate'; table: string }
  | { kind: 'drop table'; table: string; ifExists: boolean }
  | { kind: 'drop view'; table: string; ifExists: boolean }
  | { kind: 'add column'; table: string; column: ColumnDefinition; ifNotExists: boolean }
  | { kind: 'drop column'; table: string; column: string; ifExists: boolean }
  | { kind: 'rename column'; table: string; column: string; to: string }
  | { kind: 'rename table'; table: string; to: string }
  | { kind: 'create view'; table: string; ifNotExists: boolean; replaces: boolean; query: SqlSpan }
  | ({ kind: 'copy to' } & ({ query: SqlSpan } | { table: string; columns?: string[] }) & CopyTarget)
  | { kind: 'copy from'; table: string; columns?: string[]; files: FileReading }
  | { kind: 'create schema'; name: string; ifNotExists: boolean }
  | { kind: 'drop schema'; name: string; ifExists: boolean }
  | { kind: 'comment'; table: string; column?: string; text: string | null }
  | ({ kind: 'create function'; replaces: boolean } & FunctionDefinition)
  | { kind: 'drop function'; name: string; ifExists: boolean };

export type ChangeOf<Kind extends Change['kind']> = Extract<Change, { kind: Kind }>;
