import { createReadStream } from 'node:fs';
import { access, constants, readdir, readFile, stat } from 'node:fs/promises';
import { basename, extname } from 'node:path';

/** The input of the demo's word count: the files to copy to Pangu, one after the other. Each is read while it is copied. */
export interface Texts {
  bytes: number;
  files(): AsyncIterable<{ name: string; pieces: AsyncIterable<Buffer> }>;
}

/** Enough to keep a small cluster busy for a while. */
const BYTES_MIN = 100e6;
const FILE_BYTES = 16 * 1024 * 1024;
/** Number of small files to read at once, because opening one takes longer than reading it. */
const READ_AHEAD = 32;
/** File extensions in order of preference: prose and code first. The later groups are used only if there is not enough text. */
const EXTENSIONS = [['.md', '.ts', '.js'], ['.mjs', '.cjs', '.mts', '.cts', '.txt', '.json'], ['.map']];

/** Real text that every clone has: 100 MB from the packages below `directory`, joined into files of about 16 MiB. */
export async function packageTexts(directory: string): Promise<Texts> {
  const paths = await textFilesBelow(directory);
  if (paths.length === 0) throw new Error(`there is no text below ${directory}`);
  return {
    bytes: BYTES_MIN,
    async *files() {
      const pieces = upTo(BYTES_MIN, readAhead(forEver(paths)));
      for (let number = 0; ; number++) {
        const first = await pieces.next();
        if (first.done) return;
        yield { name: `text-${String(number).padStart(2, '0')}.txt`, pieces: upTo(FILE_BYTES, startingWith(first.value, pieces)) };
      }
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

async function textFilesBelow(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  // Skip caches, which can change while they are read.
  const files = entries.filter((entry) => entry.isFile() && !entry.parentPath.includes('/.cache'));
  const ofKind = (extensions: string[]) =>
    files.filter((entry) => extensions.includes(extname(entry.name))).map((entry) => `${entry.parentPath}/${entry.name}`);
  return EXTENSIONS.flatMap((extensions) => ofKind(extensions).sort());
}

/** Repeats the paths endlessly, in case too few packages are installed. */
function* forEver(paths: readonly string[]): Generator<string> {
  for (;;) yield* paths;
}

/** Contents in order, each followed by a newline, so that no word spans two files. */
async function* readAhead(paths: Iterable<string>): AsyncGenerator<Buffer> {
  const reading: Promise<Buffer>[] = [];
  for (const path of paths) {
    const read = readFile(path);
    read.catch(() => {}); // the error shows when the file's turn comes
    reading.push(read);
    if (reading.length === READ_AHEAD) yield Buffer.concat([await reading.shift()!, NEWLINE]);
  }
}

const NEWLINE = Buffer.from('\n');

/** Yields pieces until there are at least `bytes`. Leaves `pieces` open for the next file. */
async function* upTo(bytes: number, pieces: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  for (let taken = 0; taken < bytes; ) {
    const next = await pieces.next();
    if (next.done) return;
    taken += next.value.length;
    yield next.value;
  }
}

async function* startingWith(first: Buffer, rest: AsyncGenerator<Buffer>): AsyncGenerator<Buffer> {
  yield first;
  for (let next = await rest.next(); !next.done; next = await rest.next()) yield next.value;
}
