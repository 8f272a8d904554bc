import type { DuckDBValue } from '@duckdb/node-api';
import type { RowSource } from './answer.ts';

type Row = DuckDBValue[];

/** The engine's rows, fetched in batches only as the client consumes them. */
export class OpenRows implements RowSource {
  readonly #rows: AsyncIterator<Row[]>;
  #buffered: Row[] = [];

  constructor(rows: AsyncIterable<Row[]>) {
    this.#rows = rows[Symbol.asyncIterator]();
  }

  async next(max: number): Promise<Row[] | undefined> {
    while (this.#buffered.length === 0) {
      const { done, value } = await this.#rows.next();
      if (done) return undefined;
      this.#buffered = value;
    }
    const all = this.#buffered;
    this.#buffered = all.length > max ? all.slice(max) : [];
    return all.length > max ? all.slice(0, max) : all;
  }

  /** Cancels the query if rows remain. */
  async close(): Promise<void> {
    this.#buffered = [];
    await this.#rows.return?.();
  }
}
