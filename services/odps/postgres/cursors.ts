import { type Answer, emptyAnswer, type RowSource } from './answer.ts';
import { PostgresError } from './postgres-error.ts';

export interface Cursor {
  readonly answer: Answer;
  /** `with hold`: the cursor outlives the transaction. */
  readonly hold: boolean;
  /** Declared in the current transaction. */
  isNew: boolean;
}

/** The cursors that a Postgres client has declared. */
export class Cursors {
  readonly #cursors = new Map<string, Cursor>();

  get(name: string): Cursor {
    const cursor = this.#cursors.get(name);
    if (!cursor) throw new PostgresError('unknownCursor', `cursor "${name}" does not exist`);
    return cursor;
  }

  checkNew(name: string): void {
    if (this.#cursors.has(name)) throw new PostgresError('duplicateCursor', `cursor "${name}" already exists`);
  }

  add(name: string, cursor: Cursor): void {
    this.#cursors.set(name, cursor);
  }

  /** Returns the next rows (`fetch`), or with `moves` only skips them (`move`). */
  async fetch({ name, rowsMax, moves }: { name: string; rowsMax: number; moves: boolean }): Promise<Answer> {
    const { answer } = this.get(name);
    let left = rowsMax;
    const rows: RowSource = {
      async next(max) {
        const next = left > 0 ? await answer.rows.next(Math.min(max, left)) : undefined;
        left -= next?.length ?? 0;
        return next;
      },
      // The cursor stays open.
      async close() {},
    };
    if (!moves) return { columns: answer.columns, rows, tag: (count) => `FETCH ${count}` };
    let moved = 0;
    for (let next = await rows.next(left); next; next = await rows.next(left)) moved += next.length;
    return emptyAnswer(`MOVE ${moved}`);
  }

  async close(name: string): Promise<void> {
    const { answer } = this.get(name);
    this.#cursors.delete(name);
    await answer.rows.close();
  }

  async closeAll(): Promise<void> {
    for (const name of this.#cursors.keys()) await this.close(name);
  }

  /** @returns a function that closes all cursors that are declared later */
  savepoint(): () => Promise<void> {
    const earlier = new Set(this.#cursors.values());
    return async () => {
      for (const [name, cursor] of this.#cursors) if (!earlier.has(cursor)) await this.close(name);
    };
  }

  /** Closes the cursors that don't outlive the transaction. */
  async endTransaction(action: 'commit' | 'rollback'): Promise<void> {
    for (const [name, cursor] of this.#cursors) {
      if (!cursor.hold || (cursor.isNew && action === 'rollback')) await this.close(name);
      cursor.isNew = false;
    }
  }
}
