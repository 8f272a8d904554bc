/**
 * Records when, and by which version, the lines of an instance's log were written. Processes write directly to their log, so each second the agent
 * adds a *mark* (the log's length, the time and the running versions) as one line of JSON to `<log>.marks`.
 */
import { appendFile, readFile, stat, writeFile } from 'node:fs/promises';
import { tryOr } from '../../base/errors.ts';
import { type LogMark, logMarkSchema } from '../agent-contract.ts';

/** Five hours of a log that grows every second. At twice as many marks, the older half is dropped. */
const MARKS_KEPT = 18_000;

export class LogMarks {
  readonly #log: string;
  #marks: Promise<LogMark[]>;
  /** Versions that may have written since the last mark. Call `add` before a process starts. */
  #versions = new Set<string>();

  constructor(log: string) {
    this.#log = log;
    this.#marks = this.#open().catch(() => []);
  }

  add(version: string): void {
    this.#versions.add(version);
  }

  /** Adds a mark. `running`: the versions that can write from now on. Marks that can't be stored stay in memory. @returns all marks */
  mark(running: readonly string[]): Promise<LogMark[]> {
    const versions = [...this.#versions];
    this.#versions = new Set(running);
    this.#marks = this.#marks.then(async (before) => {
      const { size = 0, mtimeMs = 0 } = (await stat(this.#log).catch(() => undefined)) ?? {};
      const end = before.at(-1)?.end ?? 0;
      if (size === end) return before;
      const mark = { end: size, atMs: Math.round(mtimeMs), versions };
      // The log is shorter, so it was rotated.
      if (size < end) return await this.#replace(size > 0 ? [mark] : []);
      if (before.length >= 2 * MARKS_KEPT)
        return await this.#replace([{ end: before[MARKS_KEPT - 1]!.end, versions: [] }, ...before.slice(MARKS_KEPT), mark]);
      before.push(mark);
      await appendFile(`${this.#log}.marks`, textOf([mark])).catch(() => {});
      return before;
    });
    return this.#marks;
  }

  async #open(): Promise<LogMark[]> {
    const marks = await readMarks(this.#log);
    if (marks.length > 0) return marks;
    const { size } = await stat(this.#log);
    return await this.#replace(size > 0 ? [{ end: size, versions: [] }] : []);
  }

  async #replace(marks: LogMark[]): Promise<LogMark[]> {
    await writeFile(`${this.#log}.marks`, textOf(marks)).catch(() => {});
    return marks;
  }
}

const textOf = (marks: readonly LogMark[]): string => marks.map((mark) => `${JSON.stringify(mark)}\n`).join('');

export async function readMarks(log: string): Promise<LogMark[]> {
  const lines = (await readFile(`${log}.marks`, 'utf8').catch(() => '')).split('\n');
  // Skips the end of the file, and a line truncated by a crash.
  return lines.flatMap((line) => tryOr(() => logMarkSchema.parse(JSON.parse(line)), []));
}
