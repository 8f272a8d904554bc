/** Keeps a process's unsent records in a file, one JSON object per line. Writes are not synced: they survive a killed process, but not a power failure. */
import { appendFileSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf, tryOr } from '../base/errors.ts';
import type { Logger } from '../base/log.ts';
import { type AuditRecord, recordSchema } from './contract.ts';

const FILE_NAME = /^audit-[\w-]+\.jsonl$/;
const PRIVATE = { mode: 0o600 };

const lineOf = (record: AuditRecord): string => `${JSON.stringify(record)}\n`;

export class Journal {
  /** The number of lines in the file, including those of records that were sent. */
  lines = 0;
  readonly #directory: string;
  readonly #path: string;
  readonly #log: Logger;
  #isFailing = false;
  #hasDirectory = false;

  /** Each writer has its own file, because processes share a directory: the keepers of a node, or two versions during an upgrade. */
  constructor(directory: string, writerId: string, log: Logger) {
    this.#directory = directory;
    this.#path = join(directory, `audit-${writerId}.jsonl`);
    this.#log = log;
  }

  append(record: AuditRecord): void {
    this.lines++;
    this.#attempt(() => {
      // This happens late, so that a role that uses the directory creates it, with its own permissions.
      if (!this.#hasDirectory) mkdirSync(this.#directory, { recursive: true });
      this.#hasDirectory = true;
      appendFileSync(this.#path, lineOf(record), PRIVATE);
    });
  }

  replace(records: readonly AuditRecord[]): void {
    this.lines = records.length;
    this.#attempt(() => {
      if (records.length === 0) return rmSync(this.#path, { force: true });
      writeFileSync(`${this.#path}.new`, records.map(lineOf).join(''), PRIVATE);
      renameSync(`${this.#path}.new`, this.#path);
    });
  }

  /** Reads the files of other writers. A damaged line is `undefined`. Call `remove` once the store has their records. */
  readOthers(): { records: (AuditRecord | undefined)[]; remove(): void } {
    const read = (path: string): string => tryOr(() => readFileSync(path, 'utf8'), '');
    const files = tryOr(() => readdirSync(this.#directory), [])
      .filter((name) => FILE_NAME.test(name))
      .map((name) => join(this.#directory, name))
      .filter((path) => path !== this.#path)
      .map((path) => ({ path, text: read(path) }));
    const lines = files.flatMap(({ text }) => text.split('\n')).filter((line) => line !== '');
    return {
      records: lines.map((line) => tryOr(() => recordSchema.parse(JSON.parse(line)), undefined)),
      remove: () => {
        // A file that has changed belongs to a process that still runs.
        for (const { path, text } of files) if (text !== '' && read(path) === text) this.#attempt(() => rmSync(path, { force: true }));
      },
    };
  }

  /** A full disk must not stop the server. The records are still sent from memory. */
  #attempt(write: () => void): void {
    try {
      write();
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#log.warn({ error: messageOf(error) }, 'audit.journal.failed');
      this.#isFailing = true;
    }
  }
}
