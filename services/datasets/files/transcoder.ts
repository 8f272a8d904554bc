/** Turns the blocks of a text file into UTF-8, and fails at the first invalid byte. */
import { isUtf8 } from 'node:buffer';
import { type Decoder, validLines } from '../../base/decode-text.ts';
import { tryOr } from '../../base/errors.ts';
import { DatasetError } from '../contract.ts';
import { countNewlines } from '../core/bytes.ts';

const NEWLINE = 0x0a;

export interface Encoding {
  /** Its name in the WHATWG Encoding Standard. */
  name: string;
  createDecoder(): Decoder;
}

const STRICT = { fatal: true, ignoreBOM: true };

export const UTF_8: Encoding = { name: 'utf-8', createDecoder: () => new TextDecoder('utf-8', STRICT) };

/** Errors: InvalidJob. */
export async function loadEncoding(label: string): Promise<Encoding> {
  if (label === UTF_8.name) return UTF_8;
  // Node's own decoder is not strict enough: it reads much of Korean and Big5 as other characters, without an error.
  const { TextDecoder: StandardDecoder } = await import('@exodus/bytes/encoding.js');
  const name = tryOr(() => new StandardDecoder(label).encoding, undefined);
  if (name === undefined)
    throw new DatasetError(
      'InvalidJob',
      `there is no encoding "${label}"; the names are those of the Encoding Standard, such as shift_jis (Japan), euc-kr (Korea), gb18030 (China) and windows-1250 (Central Europe)`,
    );
  return { name, createDecoder: () => new StandardDecoder(name, STRICT) };
}

export class Transcoder {
  readonly #encoding: Encoding;
  readonly #decoder: Decoder;
  readonly #invalid: (line: number) => Error;
  #line = 1;

  /** @param invalid makes the error for a line with invalid bytes */
  constructor(encoding: Encoding, invalid: (line: number) => Error) {
    this.#encoding = encoding;
    this.#decoder = encoding.createDecoder();
    this.#invalid = invalid;
  }

  /** UTF-8 is checked, and returned without a copy. */
  push(block: Uint8Array): Uint8Array {
    // The last block may have ended inside a character. The rest starts with a whole one, so a new decoder can search it for an error.
    let first = '';
    let at = 0;
    while (first === '' && at < block.length) first = this.#decode(block.subarray(at, ++at));
    const rest = block.subarray(at);
    if (first.endsWith('\n')) this.#line++;
    if (this.#encoding.name === UTF_8.name) {
      this.#checkUtf8(rest);
      return block;
    }
    const text = Buffer.from(first + this.#decode(rest));
    this.#line += countNewlines(text, Buffer.byteLength(first), text.length);
    return text;
  }

  /** Fails if the text ends inside a character. */
  end(): void {
    try {
      this.#decoder.decode();
    } catch {
      throw this.#invalid(this.#line);
    }
  }

  /** Checking whole lines is many times as fast as decoding them. */
  #checkUtf8(bytes: Uint8Array): void {
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    if (!isUtf8(bytes.subarray(0, end))) throw this.#errorIn(bytes);
    this.#line += countNewlines(bytes, 0, end);
    this.#decode(bytes.subarray(end));
  }

  #decode(bytes: Uint8Array): string {
    try {
      return this.#decoder.decode(bytes, { stream: true });
    } catch {
      throw this.#errorIn(bytes);
    }
  }

  #errorIn(bytes: Uint8Array): Error {
    // A single byte may be the line break that has cut a character short.
    const linesBefore = bytes.length > 1 ? validLines(bytes, this.#encoding.createDecoder) : 0;
    return this.#invalid(this.#line + linesBefore);
  }
}
