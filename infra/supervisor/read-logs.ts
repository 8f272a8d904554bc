/** For `feitian logs`: reads the logs of the processes of a local cluster or of one host, merged by time. */
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { LogCursor } from '../../services/hosts/logs-contract.ts';

export interface LogLine {
  /** Only in a cluster of hosts. */
  host?: string;
  /** The name of the log, such as `tubo-node-1`. */
  process: string;
  /** A line without a timestamp, such as in a stack trace, inherits that of the previous line. */
  atMs: number;
  text: string;
}

/** A timestamp near the start of a line, as pino, Postgres, Patroni, Temporal, Prometheus and Grafana write it. */
const TIME = /^.{0,60}?(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:[.,]\d+)?) ?(Z|UTC|GMT|[+-]\d\d:?\d\d)?/;

/** A timestamp without a recognised zone is local time. */
function timeIn(line: string): number | undefined {
  const [, day, clock = '', zone = ''] = TIME.exec(line) ?? [];
  const ms = Date.parse(`${day}T${clock.replace(',', '.')}${zone.replace(/UTC|GMT/, 'Z')}`);
  return Number.isNaN(ms) ? undefined : ms;
}

export const matchesName = (process: string, name: string): boolean => `-${process}-`.includes(`-${name}-`);

/** Matches the job id only as a whole word. A slash may follow it, as in the workflow ids of the job's tasks. */
export const jobPattern = (job: string): RegExp => new RegExp(`(?<![\\w.-])${job.replaceAll(/[^\w]/g, '\\$&')}(?![\\w-]|\\.\\w)`);

/** A line that was read ahead. `take` moves the position of its file behind it. */
interface NextLine {
  line: LogLine;
  take(): void;
}

export class LogsReader {
  readonly #directory: string;
  readonly #isChosen: (process: string) => boolean;
  /** Read position of each file: its byte offset, and the timestamp of its last line. */
  readonly #positions: Map<string, LogCursor[string]>;

  constructor(directory: string, isChosen: (process: string) => boolean, cursor: LogCursor = {}) {
    this.#positions = new Map(Object.entries(structuredClone(cursor)));
    this.#directory = directory;
    this.#isChosen = isChosen;
  }

  async processes(): Promise<string[]> {
    return (await readdir(this.#directory)).filter((name) => name.endsWith('.log')).map((name) => name.slice(0, -'.log'.length));
  }

  /** With this, another reader continues after the last line that this one has yielded. */
  cursor(): LogCursor {
    return Object.fromEntries(this.#positions);
  }

  /** Yields the complete lines written since the last call. The first call also reads the rotated logs. */
  async *read(sinceMs: number): AsyncGenerator<LogLine> {
    const chosen = (await this.processes()).filter(this.#isChosen);
    const endingsOf = (name: string): string[] =>
      this.#positions.size === 0 || this.#positions.has(`${name}.log.1`) ? ['.log.1', '.log'] : ['.log'];
    const files = chosen.flatMap((name) => endingsOf(name).map((ending) => this.#linesOf(name, name + ending, sinceMs)));
    try {
      const heads = await Promise.all(files.map(async (lines) => ({ lines, next: (await lines.next()).value })));
      for (;;) {
        let first: (typeof heads)[0] | undefined;
        for (const head of heads) if (head.next && (!first || head.next.line.atMs < first.next!.line.atMs)) first = head;
        if (!first) break;
        first.next!.take();
        yield first.next!.line;
        first.next = (await first.lines.next()).value;
      }
      for (const name of chosen) this.#positions.delete(`${name}.log.1`);
    } finally {
      await Promise.all(files.map((lines) => lines.return(undefined)));
    }
  }

  async *#linesOf(process: string, name: string, sinceMs: number): AsyncGenerator<NextLine, undefined> {
    const path = join(this.#directory, name);
    const { size = 0, mtimeMs = 0 } = (await stat(path).catch(() => undefined)) ?? {};
    const position = this.#positions.get(name) ?? { offset: mtimeMs < sinceMs ? size : 0, atMs: 0 };
    this.#positions.set(name, position);
    // The log was rotated.
    if (size < position.offset) position.offset = 0;
    if (size === position.offset) return;
    let rest: Buffer = Buffer.alloc(0);
    for await (const piece of createReadStream(path, { start: position.offset, end: size - 1 })) {
      const bytes = Buffer.concat([rest, piece]);
      let start = 0;
      for (let end = bytes.indexOf('\n'); end >= 0; start = end + 1, end = bytes.indexOf('\n', start)) {
        const text = bytes.toString('utf8', start, end);
        const after = { offset: position.offset + end + 1 - start, atMs: timeIn(text) ?? position.atMs };
        const take = (): void => void Object.assign(position, after);
        if (text !== '' && after.atMs >= sinceMs) yield { line: { process, atMs: after.atMs, text }, take };
        else take();
      }
      rest = bytes.subarray(start);
    }
  }
}
