import { assertInvariant } from '../../base/assert.ts';

export interface Piece {
  /** Offset in the file. */
  readonly start: number;
  readonly length: number;
  acknowledged: boolean;
}

/**
 * The pieces (byte ranges) of a file that a writer has sent, in order and without gaps. Acknowledgements can arrive in any order, and only the
 * contiguous acknowledged prefix counts: if a chunk fails, it is sealed at the end of that prefix, and all later pieces are sent again.
 */
export class SendWindow<P extends Piece> {
  #pieces: P[] = [];
  #acknowledgedEnd: number;

  constructor(start: number) {
    this.#acknowledgedEnd = start;
  }

  /** All bytes before this offset are acknowledged. */
  get acknowledgedEnd(): number {
    return this.#acknowledgedEnd;
  }

  get pending(): readonly P[] {
    return this.#pieces;
  }

  push(piece: P): void {
    const last = this.#pieces.at(-1);
    assertInvariant(piece.start === (last ? last.start + last.length : this.#acknowledgedEnd), 'pieces follow each other');
    this.#pieces.push(piece);
  }

  /** Returns the pieces that are complete now: acknowledged, like all before them. */
  acknowledge(piece: P): P[] {
    piece.acknowledged = true;
    let done = 0;
    while (done < this.#pieces.length && this.#pieces[done]!.acknowledged) {
      this.#acknowledgedEnd = this.#pieces[done]!.start + this.#pieces[done]!.length;
      done++;
    }
    return this.#pieces.splice(0, done);
  }

  /** Marks all pending pieces to be sent again. */
  rewind(): void {
    for (const piece of this.#pieces) piece.acknowledged = false;
  }
}
