/** Turns `\r\n` at the end of lines into `\n`, because programs do not expect a `\r` in the last column. Any other `\r` stays. */
import { copyBytes } from '../../../datasets/core/bytes.ts';
import { allocate } from '../../../datasets/core/memory.ts';

const NEWLINE = 0x0a;
const RETURN = 0x0d;

export class LineEnds {
  /** The previous block ended with a `\r`, which is held back until the next byte is known. */
  #held = false;

  /** @returns the same block if there is nothing to change. */
  feed(block: Uint8Array): Uint8Array {
    let next = block.indexOf(RETURN);
    if (next < 0 && !this.#held) return block;
    const changed = allocate(block.length + 1);
    let used = 0;
    if (this.#held && block[0] !== NEWLINE) changed[used++] = RETURN;
    let from = 0;
    for (; next >= 0 && next < block.length - 1; next = block.indexOf(RETURN, next + 1)) {
      if (block[next + 1] !== NEWLINE) continue;
      used = copyBytes(block, from, next, changed, used);
      from = next + 1;
    }
    this.#held = next >= 0;
    used = copyBytes(block, from, this.#held ? next : block.length, changed, used);
    return changed.subarray(0, used);
  }

  /** Call at the end of the text. A `\r` there is treated as half of a line end and dropped. */
  end(): void {
    this.#held = false;
  }
}
