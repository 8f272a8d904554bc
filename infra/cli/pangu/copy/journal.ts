/**
 * Lets an interrupted copy continue: the same command finds this journal and skips what is finished. The journal has one line per finished file,
 * with fingerprints of source and copy. Both are computed again before a file is skipped: length and CRC32C for a local file; length and times
 * for a file in Pangu, because every change there changes them. So a lost or wrong line only costs time, never correctness.
 * The file is in the cluster's directory, named by a hash of the command, and is deleted when the copy is complete. If it cannot be written, an
 * interrupted copy starts from the beginning.
 */
import { createHash } from 'node:crypto';
import { type FileHandle, mkdir, open, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';

/** The fingerprints of a finished file. */
export interface DoneEntry {
  source: string;
  target: string;
}

/** Progress of a large file: its unfinished copy has the first `length` bytes. */
export interface PartEntry {
  source: string;
  length: number;
  crc: number;
}

/** First line. `into`: the sources go into the destination, rather than become it. A second run cannot tell, since the destination then exists. */
interface BeginEntry {
  into: boolean;
}

type Line = BeginEntry | ({ done: string } & DoneEntry) | ({ part: string } & PartEntry);

export class CopyJournal {
  readonly #path: string;
  readonly #into: boolean | undefined;
  readonly #done: Map<string, DoneEntry>;
  readonly #parts: Map<string, PartEntry>;
  /** Created with the first line, so that a copy that fails its checks leaves no file behind. */
  #file: Promise<FileHandle | undefined> | undefined;
  #added = 0;
  #written: Promise<unknown> = Promise.resolve();

  private constructor(path: string, lines: readonly Line[]) {
    this.#path = path;
    this.#into = lines.find((line): line is BeginEntry => 'into' in line)?.into;
    this.#done = new Map(lines.flatMap((line) => ('done' in line ? [[line.done, line]] : [])));
    this.#parts = new Map(lines.flatMap((line) => ('part' in line ? [[line.part, line]] : [])));
  }

  /** @param command everything that determines sources and destination */
  static async open(dir: string, command: readonly string[]): Promise<CopyJournal> {
    const name = createHash('sha256').update(JSON.stringify(command)).digest('hex').slice(0, 24);
    const path = join(dir, 'copies', `${name}.jsonl`);
    const text = await readFile(path, 'utf8').catch(() => '');
    return new CopyJournal(path, text.split('\n').flatMap(parseLine));
  }

  get into(): boolean | undefined {
    return this.#into;
  }

  /** Must be called before anything is copied. */
  async begin(into: boolean): Promise<void> {
    if (this.#into === undefined) await this.#append({ into });
  }

  get isNew(): boolean {
    return this.#into === undefined;
  }

  /** Whether no progress of any file is recorded. */
  get isEmpty(): boolean {
    return this.#done.size === 0 && this.#parts.size === 0 && this.#added === 0;
  }

  done(to: string): DoneEntry | undefined {
    return this.#done.get(to);
  }

  part(to: string): PartEntry | undefined {
    return this.#parts.get(to);
  }

  addDone(to: string, { source, target }: DoneEntry): Promise<void> {
    this.#added++;
    return this.#append({ done: to, source, target });
  }

  addPart(to: string, { source, length, crc }: PartEntry): Promise<void> {
    this.#added++;
    return this.#append({ part: to, source, length, crc });
  }

  async close(finished: boolean): Promise<void> {
    await this.#written;
    await (await this.#file)?.close();
    if (finished) await rm(this.#path, { force: true });
  }

  /** Starts with a newline, so that a line that was cut off by a crash does not spoil the next one. */
  #append(line: Line): Promise<void> {
    this.#file ??= openToAppend(this.#path);
    const written = this.#file.then((file) => file?.appendFile(`\n${JSON.stringify(line)}`)).catch(() => {});
    this.#written = Promise.all([this.#written, written]);
    return written;
  }
}

function openToAppend(path: string): Promise<FileHandle | undefined> {
  return mkdir(dirname(path), { recursive: true })
    .then(() => open(path, 'a', 0o600))
    .catch(() => undefined);
}

function parseLine(text: string): Line[] {
  try {
    const line = JSON.parse(text) as Line;
    return 'into' in line || 'done' in line || 'part' in line ? [line] : [];
  } catch {
    return [];
  }
}
