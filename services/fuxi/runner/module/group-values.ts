import { FuxiError } from '../../contract.ts';
import type { KeyGroups } from '../../core/records/key-groups.ts';
import type { Values } from '../../sdk.d.ts';

/** The `values` argument of a user's `reduce` or `combine` function: an iterator over the values of the current key. */
export class GroupValues implements Values, Iterator<Buffer> {
  #open: KeyGroups | undefined;

  constructor(groups: KeyGroups) {
    this.#open = groups;
  }

  /** Call before moving to the next key, so that a late reader can't consume that key's values. */
  close(): void {
    this.#open = undefined;
  }

  get #groups(): KeyGroups {
    if (this.#open) return this.#open;
    throw new FuxiError(
      'ProgramFailed',
      'the values of a key were read after reduce had returned; await that work, or copy them first with [...values]',
    );
  }

  [Symbol.iterator](): Iterator<Buffer> {
    return this;
  }

  next(): IteratorResult<Buffer> {
    const groups = this.#groups;
    if (!groups.nextValue()) return { done: true, value: undefined };
    return { done: false, value: bufferView(groups.value, groups.valueStart, groups.valueEnd) };
  }

  sum(): number {
    const sum = this.#groups.sum();
    if (Number.isSafeInteger(sum)) return sum;
    throw new FuxiError('ProgramFailed', 'values.sum() needs whole numbers with a sum below 2^53');
  }
}

/** A Buffer over the range, without copying. */
export function bufferView(bytes: Uint8Array, start: number, end: number): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
}
