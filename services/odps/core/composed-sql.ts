import { SqlError } from '../contract.ts';
import type { Part } from './change.ts';

/**
 * A query made of parts of a statement, such as the condition of `delete from t where …`. A part stands in brackets of ours. It can't leave them, because
 * `TokenReader.part` ends where a bracket closes that the part has not opened.
 */
export class ComposedSql {
  readonly #original: string;
  /** Offsets in `sql` and in the original. */
  readonly #parts: { at: number; start: number; end: number }[] = [];
  sql = '';

  constructor(original: string) {
    this.#original = original;
  }

  add(...pieces: (string | Part)[]): this {
    for (const piece of pieces) {
      if (typeof piece !== 'string') this.#parts.push({ at: this.sql.length, ...piece });
      this.sql += typeof piece === 'string' ? piece : this.#original.slice(piece.start, piece.end);
    }
    return this;
  }

  /** Shows a mistake at its place in the statement. */
  relocated(error: unknown): unknown {
    if (!(error instanceof SqlError) || typeof error.details.position !== 'number') return error;
    const { position, ...details } = error.details;
    // People and DuckDB count characters, and strings count the two halves of some of them.
    const offset = [...this.sql].slice(0, Number(position) - 1).join('').length;
    const part = this.#parts.find(({ at, start, end }) => at <= offset && offset <= at + end - start);
    const place = part ? { position: [...this.#original.slice(0, part.start + offset - part.at)].length + 1 } : {};
    return new SqlError(error.code, error.reason, { cause: error, details: { ...details, ...place } });
  }
}
