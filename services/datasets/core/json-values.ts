/** Splits JSON text into top-level values, whether they are one per line, in one array, or spread over several lines each. */

const [QUOTE, BACKSLASH, OPEN_LIST, CLOSE_LIST, OPEN, CLOSE] = [0x22, 0x5c, 0x5b, 0x5d, 0x7b, 0x7d];

export class JsonValues {
  /** Every value so far is on its own line. */
  areLines = true;
  /** The start of a value that continues in the next part, and how many of its bytes have been scanned. */
  #rest: Uint8Array = Buffer.alloc(0);
  #scannedBytes = 0;
  #depth = 0;
  #inString = false;
  #isList: boolean | undefined;
  readonly #onValue: (text: string) => void;

  constructor(onValue: (text: string) => void) {
    this.#onValue = onValue;
  }

  get isBlank(): boolean {
    return this.#isList === undefined;
  }

  /** Whether the file is one array, possibly an empty `[]`. */
  get isList(): boolean {
    return this.#isList === true;
  }

  /** Whether a value is still incomplete. */
  get isOpen(): boolean {
    return this.#depth > 0;
  }

  /** @returns false if a value is longer than `bytesMax` */
  push(part: Uint8Array, bytesMax: number): boolean {
    const bytes = this.#rest.length === 0 ? part : Buffer.concat([this.#rest, part]);
    let at = this.#scannedBytes;
    if (this.#isList === undefined) {
      while (at < bytes.length && bytes[at]! <= 0x20) at++;
      if (at === bytes.length) return true; // blank so far
      this.#isList = bytes[at] === OPEN_LIST;
      if (this.#isList) {
        this.areLines = false;
        at++;
      }
    }
    let start = this.#depth > 0 ? 0 : at;
    let [depth, inString] = [this.#depth, this.#inString];
    for (; at < bytes.length; at++) {
      const byte = bytes[at]!;
      if (inString) {
        if (byte === BACKSLASH) at++;
        else if (byte === QUOTE) inString = false;
      } else if (byte === QUOTE) inString = true;
      else if (byte === OPEN || byte === OPEN_LIST) {
        if (depth++ === 0) start = at;
      } else if ((byte === CLOSE || byte === CLOSE_LIST) && depth > 0 && --depth === 0) {
        const text = Buffer.from(bytes.subarray(start, at + 1)).toString();
        if (this.areLines && text.includes('\n')) this.areLines = false;
        this.#onValue(text);
        start = at + 1;
      }
    }
    this.#rest = bytes.subarray(depth > 0 ? start : at);
    this.#scannedBytes = depth > 0 ? at - start : 0;
    [this.#depth, this.#inString] = [depth, inString];
    return this.#rest.length <= bytesMax;
  }
}
