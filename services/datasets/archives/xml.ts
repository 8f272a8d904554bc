import { Parser } from 'htmlparser2';
import { byteOrderMarkOf, type Decoder, hasZeroInFirstLine } from '../../base/decode-text.ts';
import { DatasetError } from '../contract.ts';
import { CompatibilityFilter, localName } from './compatibility.ts';
import type { ZipEntry } from './zip.ts';

/** Names are without their prefix, since writers choose these freely. */
export interface XmlHandler {
  open?(name: string, attributes: Record<string, string>): void;
  text?(text: string): void;
  close?(name: string): void;
}

/** Yields after each block, so that the caller can pass on what its handler has collected, or stop. */
export async function* parseBlocks(entry: ZipEntry, { open, text, close }: XmlHandler): AsyncGenerator<void> {
  const filter = new CompatibilityFilter();
  const parser = new Parser(
    {
      onopentag: (name, attributes) => filter.open(name, attributes) && open?.(localName(name), attributes),
      ontext: (part) => filter.isHiding || text?.(part),
      onclosetag: (name) => filter.close(name) && close?.(localName(name)),
    },
    { xmlMode: true },
  );
  for await (const block of textOf(entry)) yield parser.write(block);
  yield parser.end();
}

/** The parts of a workbook may be in UTF-8, or in UTF-16 with its byte-order mark. Errors: InputCorrupt. */
async function* textOf({ path, name, read }: ZipEntry): AsyncGenerator<string> {
  const damaged = (cause?: unknown): DatasetError =>
    new DatasetError('InputCorrupt', `${path} is damaged: its part ${name} is neither UTF-8 nor UTF-16 with a byte-order mark`, { cause });
  let decoder: Decoder | undefined;
  try {
    for await (const bytes of read()) {
      if (!decoder) {
        const mark = byteOrderMarkOf(bytes);
        if (!mark && hasZeroInFirstLine(bytes)) throw damaged();
        decoder = new TextDecoder(mark?.encoding ?? 'utf-8', { fatal: true });
      }
      yield decoder.decode(bytes, { stream: true });
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ERR_ENCODING_INVALID_ENCODED_DATA') throw error;
    throw damaged(error);
  }
}

export async function parseXml(entry: ZipEntry | undefined, handler: XmlHandler): Promise<void> {
  if (entry) for await (const _ of parseBlocks(entry, handler));
}

/** Collects the text of a string, which may be in several runs. It leaves out the phonetic reading of Japanese. */
export class RichText {
  #text = '';
  #isInText = false;
  #isInReading = false;

  enter(name: string, isInside: boolean): void {
    if (name === 't') this.#isInText = isInside;
    else if (name === 'rPh') this.#isInReading = isInside;
  }

  add(text: string): void {
    if (this.#isInText && !this.#isInReading) this.#text += text;
  }

  take(): string {
    const text = this.#text;
    this.#text = '';
    return text && unescaped(text);
  }
}

/** XML has one kind of line end, and a workbook writes control characters as `_x000D_`. */
export const unescaped = (text: string): string =>
  text.replace(/\r\n|_x([0-9A-Fa-f]{4})_/g, (_, code?: string) => (code ? String.fromCharCode(Number.parseInt(code, 16)) : '\n'));
