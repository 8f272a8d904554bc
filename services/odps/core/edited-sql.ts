import { SqlError } from '../contract.ts';

export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** A span of a statement with edits applied. Error positions in the edited text can be mapped back to the original. */
export class EditedSql {
  readonly sql: string;
  readonly #original: string;
  readonly #from: number;
  readonly #edits: readonly Edit[];

  /** The edits lie between `start` and `end`, and do not overlap. */
  constructor(original: string, start: number, end: number, edits: readonly Edit[]) {
    let at = start;
    let sql = '';
    // At the same offset, insertions come before replacements.
    const sorted = edits.toSorted((a, b) => a.start - b.start || a.end - b.end);
    for (const edit of sorted) {
      sql += original.slice(at, edit.start) + edit.text;
      at = edit.end;
    }
    this.sql = sql + original.slice(at, end);
    this.#original = original;
    this.#from = start;
    this.#edits = sorted;
  }

  /** Maps an error's position (1-based, in code points) back to the original. */
  relocated(error: SqlError): SqlError {
    const { position } = error.details as { position?: number };
    if (position === undefined) return error;
    const before = [...this.sql].slice(0, position - 1).join('').length;
    const details = { ...error.details, position: [...this.#original.slice(0, this.originalOffset(before))].length + 1 };
    return new SqlError(error.code, error.reason, { cause: error.cause, details });
  }

  /** Maps an offset in `sql` to the original. An offset inside an edit maps to the edit's start. */
  originalOffset(offset: number): number {
    let shift = this.#from;
    for (const { start, end, text } of this.#edits) {
      const begins = start - shift;
      if (offset < begins) break;
      if (offset < begins + text.length) return start;
      shift += end - start - text.length;
    }
    return offset + shift;
  }
}
