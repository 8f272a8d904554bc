import { type DuckDBValue, VARCHAR } from '@duckdb/node-api';
import type { CopyOptions } from './copy-options.ts';
import type { Parameter } from './parameters.ts';
import { type OutputColumn, outputColumn } from './result-values.ts';

export interface RowSource {
  /** Returns at most `max` rows, or undefined at the end. */
  next(max: number): Promise<DuckDBValue[][] | undefined>;
  close(): Promise<void>;
}

/** The result of a Postgres client's statement, whether the SQL engine or this protocol server ran it. */
export interface Answer {
  /** Empty for statements that return no rows. */
  readonly columns: readonly OutputColumn[];
  readonly rows: RowSource;
  /** The command tag, such as `SELECT 5`. Call it after the last row. */
  tag(rows: number): string;
  /** Set if the rows are sent with the COPY protocol. */
  readonly copy?: CopyOptions;
}

export interface Statement {
  readonly parameters: readonly Parameter[];
  /** Empty for statements that return no rows, and for COPY. */
  readonly columns: readonly OutputColumn[];
  run(values: readonly DuckDBValue[], signal: AbortSignal): Promise<Answer>;
  close(): void;
}

export const textColumns = (...names: string[]): OutputColumn[] => names.map((name) => outputColumn({ name, type: VARCHAR }));

export function rowsOf(rows: DuckDBValue[][]): RowSource {
  let left = rows;
  return {
    async next(max) {
      const taken = left.slice(0, max);
      left = left.slice(max);
      return taken.length > 0 ? taken : undefined;
    },
    async close() {},
  };
}

export const emptyAnswer = (tag: string): Answer => ({ columns: [], rows: rowsOf([]), tag: () => tag });

/** A statement that the protocol server runs without the engine. */
export function serverStatement(run: () => Promise<Answer>, columns: readonly OutputColumn[] = []): Statement {
  return { parameters: [], columns, run, close() {} };
}
