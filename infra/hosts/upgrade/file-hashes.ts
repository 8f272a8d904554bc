/** The SHA-256 of a copy's files. They are kept in the copy with each file's inode, size and time, so a host reads a release's files at most once. */
import { createHash } from 'node:crypto';
import { createReadStream, lstatSync, readFileSync, type Stats } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { tryOr } from '../../../services/base/errors.ts';
import { replaceFile } from '../../../services/base/replace-file.ts';

/** A directory of this name is no part of a release. */
const INDEX = '.cache/hashes.json';
/** Smaller files are read synchronously, which takes a fraction of the CPU time. */
const STREAM_BYTES_MIN = 1_048_576;

const stampOf = ({ ino, size, mtimeMs }: Stats): string => `${ino} ${size} ${mtimeMs}`;

export class FileHashes {
  readonly #copy: string;
  readonly #known: Map<string, { stamp: string; sha256: string }>;

  constructor(copy: string) {
    this.#copy = copy;
    this.#known = tryOr(() => new Map(JSON.parse(readFileSync(join(copy, INDEX), 'utf8'))), new Map());
  }

  /** Undefined for a symbolic link. */
  async of(path: string): Promise<{ sha256: string; isProgram: boolean } | undefined> {
    await nextTurn();
    const file = join(this.#copy, path);
    const stats = lstatSync(file);
    if (!stats.isFile()) return undefined;
    if (this.#known.get(path)?.stamp !== stampOf(stats)) {
      const hash = createHash('sha256');
      for await (const piece of stats.size < STREAM_BYTES_MIN ? [readFileSync(file)] : createReadStream(file)) hash.update(piece);
      this.#known.set(path, { stamp: stampOf(stats), sha256: hash.digest('hex') });
    }
    return { sha256: this.#known.get(path)!.sha256, isProgram: (stats.mode & 0o100) !== 0 };
  }

  /** Records the hash of a file that was just verified. */
  add(path: string, sha256: string): void {
    this.#known.set(path, { stamp: stampOf(lstatSync(join(this.#copy, path))), sha256 });
  }

  /** Never fails: without the index, the files are read again. */
  async save(): Promise<void> {
    const index = join(this.#copy, INDEX);
    await mkdir(dirname(index), { recursive: true })
      .then(() => replaceFile(index, JSON.stringify([...this.#known])))
      .catch(() => {});
  }
}
