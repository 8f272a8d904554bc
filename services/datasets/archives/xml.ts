import { Parser } from 'htmlparser2';
import type { ZipEntry } from './zip.ts';

/** Names are without their prefix, since writers choose these freely. */
export interface XmlHandler {
  open?(name: string, attributes: Record<string, string>): void;
  text?(text: string): void;
  close?(name: string): void;
}

const localName = (name: string): string => name.slice(name.indexOf(':') + 1);

/** Yields after each block, so that the caller can pass on what its handler has collected, or stop. */
export async function* parseBlocks(entry: ZipEntry, { open, text, close }: XmlHandler): AsyncGenerator<void> {
  const parser = new Parser(
    {
      onopentag: (name, attributes) => open?.(localName(name), attributes),
      ontext: (part) => text?.(part),
      onclosetag: (name) => close?.(localName(name)),
    },
    { xmlMode: true },
  );
  const decoder = new TextDecoder();
  for await (const bytes of entry.read()) yield parser.write(decoder.decode(bytes, { stream: true }));
  yield parser.end();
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
    return unescaped(text);
  }
}

/** XML has one kind of line end, and a workbook writes control characters as `_x000D_`. */
export const unescaped = (text: string): string =>
  text.replace(/\r\n|_x([0-9A-Fa-f]{4})_/g, (_, code?: string) => (code ? String.fromCharCode(Number.parseInt(code, 16)) : '\n'));
