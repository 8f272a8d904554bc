import { createReadStream } from 'node:fs';
import { access, constants, readdir, readFile, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { Readable } from 'node:stream';

/** The input of the demo's word count: the files to copy to Pangu, one after the other. Each is read while it is copied. */
export interface Texts {
  bytes: number;
  files(): AsyncIterable<{ name: string; pieces: AsyncIterable<Buffer> }>;
}

/** Enough to keep a small cluster busy for a few seconds. */
const [FILES, FILE_BYTES] = [4, 6e6];
const MANUAL = new URL('../../../docs/', import.meta.url);

/** Prose that every installation has: many copies of the manual's paragraphs, in lowercase and without punctuation. */
export async function manualTexts(): Promise<Texts> {
  const names = (await readdir(MANUAL, { recursive: true })).filter((name) => name.endsWith('.md')).sort();
  const pages = await Promise.all(names.map((name) => readFile(new URL(name, MANUAL), 'utf8')));
  const paragraphs = pages.flatMap((page) => page.replace(/^```.*?^```$/gms, '').match(/^[A-Z].*/gm) ?? []);
  const wordsOf = (text: string): string[] =>
    text
      .replace(/`.*?`|\]\(.*?\)/g, ' ')
      .toLowerCase()
      .match(/[a-z][a-z\d']*/g) ?? [];
  const prose = Buffer.from(paragraphs.map((text) => `${wordsOf(text).join(' ')}\n`).join(''));
  const copies = Array.from({ length: Math.ceil(FILE_BYTES / prose.length) }, () => prose);
  return {
    bytes: FILES * copies.length * prose.length,
    async *files() {
      for (let number = 0; number < FILES; number++) yield { name: `manual-${number}.txt`, pieces: Readable.from(copies) };
    },
  };
}

/** The files that the user named, unchanged. Fails before anything starts if one cannot be read. */
export async function namedTexts(paths: readonly string[]): Promise<Texts> {
  let bytes = 0;
  for (const path of paths) {
    const found = await stat(path).catch((error: NodeJS.ErrnoException) => {
      throw new Error(`${path} ${error.code === 'ENOENT' ? 'does not exist' : `cannot be read: ${error.message}`}`, { cause: error });
    });
    if (!found.isFile()) throw new Error(`${path} is not a file; give files, such as texts/*.txt`);
    await access(path, constants.R_OK).catch((cause: Error) => {
      throw new Error(`${path} cannot be read: ${cause.message}`, { cause });
    });
    bytes += found.size;
  }
  return {
    bytes,
    async *files() {
      for (const [index, path] of paths.entries()) {
        const name = `${String(index).padStart(4, '0')}-${basename(path)}`;
        yield { name, pieces: createReadStream(path, { highWaterMark: 1024 * 1024 }) as AsyncIterable<Buffer> };
      }
    },
  };
}
