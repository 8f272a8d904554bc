import { SqlError } from '../contract.ts';
import type { SqlSpan } from './change.ts';

/**
 * A generated query that embeds spans of the user's statement, such as the condition of `delete from t where …`. Callers wrap each span in
 * parentheses. A span can't break out of them, because the parser (`TokenReader.part`) ends it at an unmatched closing parenthesis.
 */
export class ComposedSql {
  readonly #original: string;
  /** Each embedded span: its offset in `sql` (`at`), and its range in the original. */
  readonly #parts: { at: number; start: number; end: number }[] = [];
  sql = '';

  constructor(original: string) {
    this.#original = original;
  }

  add(...pieces: (string | SqlSpan)[]): this {
    for (const piece of pieces) {
      if (typeof piece !== 'string') this.#parts.push({ at: this.sql.length, ...piece });
      this.sql += typeof piece === 'string' ? piece : this.#original.slice(piece.start, piece.end);
    }
    return this;
  }

  /** Maps an error's position back to the original statement. */
  relocated(error: unknown): unknown {
    if (!(error instanceof SqlError) || typeof error.details.position !== 'number') return error;
    const { position, ...details } = error.details;
    // DuckDB's positions count code points, but string offsets count UTF-16 units.
    const offset = [...this.sql].slice(0, Number(position) - 1).join('').length;
    const part = this.#parts.find(({ at, start, end }) => at <= offset && offset <= at + end - start);
    const located = part ? { position: [...this.#original.slice(0, part.start + offset - part.at)].length + 1 } : {};
    return new SqlError(error.code, error.reason, { cause: error, details: { ...details, ...located } });
  }
}
