/** For `feitian logs`: reads the logs of a local cluster's processes, merged by time. */
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

export interface LogLine {
  /** The name of the log, such as `tubo-node-1`. */
  process: string;
  /** A line without a timestamp, such as in a stack trace, inherits that of the previous line. */
  atMs: number;
  text: string;
}

/** A timestamp near the start of a line, as pino, Postgres, Temporal, Prometheus and Grafana write it. */
const TIME = /^.{0,60}?(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d+)?) ?(Z|UTC|GMT|[+-]\d\d:?\d\d)?/;

/** A timestamp without a recognised zone is local time. */
function timeIn(line: string): number | undefined {
  const [, day, clock, zone = ''] = TIME.exec(line) ?? [];
  const ms = Date.parse(`${day}T${clock}${zone.replace(/UTC|GMT/, 'Z')}`);
  return Number.isNaN(ms) ? undefined : ms;
}

export class LogsReader {
  readonly #directory: string;
  readonly #isChosen: (process: string) => boolean;
  /** Read position of each file: its byte offset, and the timestamp of its last line. */
  readonly #positions = new Map<string, { offset: number; atMs: number }>();

  constructor(directory: string, isChosen: (process: string) => boolean) {
    this.#directory = directory;
    this.#isChosen = isChosen;
  }

  async processes(): Promise<string[]> {
    return (await readdir(this.#directory)).filter((name) => name.endsWith('.log')).map((name) => name.slice(0, -'.log'.length));
  }

  /** Yields the complete lines written since the last call. The first call also reads the rotated logs. */
  async *read(sinceMs: number): AsyncGenerator<LogLine> {
    const endings = this.#positions.size === 0 ? ['.log.1', '.log'] : ['.log'];
    const files = (await this.processes())
      .filter(this.#isChosen)
      .flatMap((name) => endings.map((ending) => this.#linesOf(name, name + ending, sinceMs)));
    const heads = await Promise.all(files.map(async (lines) => ({ lines, line: (await lines.next()).value })));
    for (;;) {
      let first: (typeof heads)[0] | undefined;
      for (const head of heads) if (head.line && (!first || head.line.atMs < first.line!.atMs)) first = head;
      if (!first) return;
      yield first.line!;
      first.line = (await first.lines.next()).value;
    }
  }

  async *#linesOf(process: string, name: string, sinceMs: number): AsyncGenerator<LogLine, undefined> {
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
      const end = bytes.lastIndexOf('\n') + 1;
      rest = bytes.subarray(end);
      position.offset += end;
      for (const text of bytes.toString('utf8', 0, end).split('\n')) {
        position.atMs = timeIn(text) ?? position.atMs;
        if (text !== '' && position.atMs >= sinceMs) yield { process, atMs: position.atMs, text };
      }
    }
  }
}
