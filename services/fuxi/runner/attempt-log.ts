/**
 * The log file of one attempt, and its last bytes for failure messages. Most attempts print nothing, so the file is created with the first byte.
 * Writes are synchronous, because the last output before a crash is the most useful.
 *
 * A long log keeps its beginning and its end, because the cause of a failure is usually at the end:
 *
 *     3.1.log             the first LOG_BEGINNING_BYTES
 *     3.1.log.end/<n>     the rest, in parts of LOG_PART_BYTES, each named by the offset of its first byte; the last two are kept
 */
import { closeSync, constants, lstatSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createMask, type Mask, type MaskStream } from '../../secrets/core/mask.ts';
import { STDERR_TAIL_BYTES } from './failures.ts';

export const LOG_BEGINNING_BYTES = 8 * 1024 * 1024;
export const LOG_PART_BYTES = 4 * 1024 * 1024;

/** Minimum interval between polls for child output. No child starts and prints in less time, and a poll costs more than a write. */
const POLL_MS = 1;

/** Sandboxed programs can write to the directory of their task's logs, and may have planted a link or a pipe. */
const APPEND = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export const endPartsDirectory = (logFile: string): string => `${logFile}.end`;

const emptyTails = (): Record<'stderr' | 'stdout', Buffer> => ({ stderr: Buffer.alloc(0), stdout: Buffer.alloc(0) });

export class AttemptLog {
  readonly mask: Mask;
  readonly #path: string;
  #fd: number | undefined;
  /** Bytes that can still be written to the open file. */
  #bytesLeft = 0;
  /** The parts in `.log.end`, oldest first. */
  #parts: string[] = [];
  #written = 0;
  #tails = emptyTails();
  readonly #takeChildOutput: () => Iterable<Uint8Array>;
  #polledAtMs = 0;
  /** Each source has its own stream, so that output of another can't divide a secret. */
  readonly #masks: Record<'own' | 'children' | 'stdout', MaskStream>;

  /** `takeChildOutput` returns what child processes have printed since the last call. `writeOthers` writes that, before own output. */
  constructor(path: string, takeChildOutput: () => Iterable<Uint8Array> = () => [], secrets: readonly string[] = []) {
    this.mask = createMask(secrets);
    this.#masks = { own: this.mask.stream(), children: this.mask.stream(), stdout: this.mask.stream() };
    this.#path = path;
    this.#takeChildOutput = takeChildOutput;
  }

  write(bytes: Uint8Array): void {
    if (performance.now() - this.#polledAtMs > POLL_MS) this.writeOthers();
    this.#write(this.#masks.own.push(bytes));
  }

  /** For the standard output of a command, if nothing else takes it. */
  writeStdout(bytes: Uint8Array): void {
    this.#write(this.#masks.stdout.push(bytes), 'stdout');
  }

  writeOthers(): void {
    this.#polledAtMs = performance.now();
    for (const bytes of this.#takeChildOutput()) this.#write(this.#masks.children.push(bytes));
  }

  /** Writes the last bytes, which were held back because they could have begun a secret. */
  #flush(): void {
    const { stdout, ...others } = this.#masks;
    this.#write(stdout.end(), 'stdout');
    for (const stream of Object.values(others)) this.#write(stream.end());
  }

  #write(bytes: Uint8Array, source: 'stderr' | 'stdout' = 'stderr'): void {
    if (bytes.length === 0) return;
    const kept = bytes.length >= STDERR_TAIL_BYTES ? bytes : Buffer.concat([this.#tails[source], bytes]);
    this.#tails[source] = Buffer.from(kept.subarray(Math.max(0, kept.length - STDERR_TAIL_BYTES)));
    for (let at = 0; at < bytes.length; ) {
      if (this.#bytesLeft === 0) this.#openNext();
      // A function's process may print when it ends, after its last attempt has closed the log.
      this.#fd ??= openSync(this.#parts.at(-1) ?? this.#path, APPEND, 0o600);
      const written = writeSync(this.#fd, bytes.subarray(at, at + this.#bytesLeft));
      at += written;
      this.#bytesLeft -= written;
      this.#written += written;
    }
  }

  #openNext(): void {
    this.#closeFile();
    const beginning = this.#written === 0;
    const path = beginning ? this.#path : join(endPartsDirectory(this.#path), String(this.#written));
    mkdirSync(dirname(path), { recursive: true });
    if (!beginning && process.getuid?.() === 0 && lstatSync(dirname(path)).uid !== lstatSync(dirname(this.#path)).uid)
      throw new Error(`a program has taken ${dirname(path)}, which is for its log`);
    this.#fd = openSync(path, APPEND, 0o600);
    this.#bytesLeft = beginning ? LOG_BEGINNING_BYTES : LOG_PART_BYTES;
    if (beginning) return;
    this.#parts.push(path);
    if (this.#parts.length > 2) rmSync(this.#parts.shift()!, { force: true });
  }

  /** Call before another run of a command, so that its failure does not quote an earlier one. */
  clearTail(): void {
    this.#tails = emptyTails();
  }

  get tail(): string {
    return this.tailOf('stderr');
  }

  /** The last bytes as text, starting at the beginning of a line if possible. For a program that has ended. */
  tailOf(source: 'stderr' | 'stdout'): string {
    this.#flush();
    const text = this.#tails[source].toString('utf8');
    if (this.#tails[source].length < STDERR_TAIL_BYTES) return text;
    const newline = text.indexOf('\n');
    return newline >= 0 && newline < text.length - 1 ? text.slice(newline + 1) : text;
  }

  close(): void {
    this.writeOthers();
    this.#flush();
    this.#closeFile();
  }

  #closeFile(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }
}
