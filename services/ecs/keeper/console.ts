/** The text console of a machine, through all its boots. Its lines go to the log, and to everybody who is attached. */
import { Duplex, type Readable, type Writable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';

/** What somebody who attaches gets of the past. */
const TAIL_BYTES = 4_096;
const LINE_LENGTH_MAX = 2_000;
/** A slower viewer is cut off, because the guest must not wait for it. */
const BACKLOG_BYTES_MAX = 1024 * 1024;
/** A guest must not fill the disk of its node. A boot prints some 50 KiB. */
const LOGGED_PER_MINUTE_MAX = 1024 * 1024;

export class GuestConsole {
  readonly #write: (line: string) => void;
  readonly #viewers = new Set<Duplex>();
  #tail: Buffer = Buffer.alloc(0);
  #logged = { minute: 0, length: 0 };

  constructor(write: (line: string) => void) {
    this.#write = write;
  }

  show(output: Readable): void {
    const decoder = new TextDecoder();
    let line = '';
    output.on('data', (chunk: Buffer) => {
      this.#tail = Buffer.concat([this.#tail, chunk]).subarray(-TAIL_BYTES);
      for (const viewer of this.#viewers) {
        if (viewer.readableLength > BACKLOG_BYTES_MAX) viewer.destroy(new Error('the console prints faster than it is read'));
        else viewer.push(chunk);
      }
      const lines = (line + decoder.decode(chunk, { stream: true })).split('\n');
      line = lines.at(-1)!.length > LINE_LENGTH_MAX ? '' : lines.pop()!;
      for (const each of lines) this.#log(each);
    });
    output.once('end', () => this.#log(line));
  }

  /** `keyboard`: of the guest that runs at that moment. The viewer ends when its typing does. */
  attach(keyboard: () => Writable | undefined): Duplex {
    const viewer: Duplex = new Duplex({
      read: () => {},
      write: (chunk, _encoding, done) => void (keyboard()?.write(chunk, () => done()) ?? done()),
      final: (done) => {
        this.#viewers.delete(viewer);
        viewer.push(null);
        done();
      },
    });
    viewer.push(this.#tail.subarray(this.#tail.length === TAIL_BYTES ? this.#tail.indexOf('\n') + 1 : 0));
    this.#viewers.add(viewer.once('close', () => this.#viewers.delete(viewer)));
    return viewer;
  }

  #log(raw: string): void {
    const minute = Math.floor(Date.now() / 60_000);
    if (this.#logged.minute !== minute) this.#logged = { minute, length: 0 };
    if (this.#logged.length > LOGGED_PER_MINUTE_MAX) return;
    this.#logged.length += raw.length + 1;
    if (this.#logged.length > LOGGED_PER_MINUTE_MAX)
      return this.#write('(the console prints too much; the rest of this minute is left out)');
    const line = stripVTControlCharacters(raw).replace(/[^\P{Cc}\t]/gu, '');
    // The mark tells the guest's lines from the keeper's own.
    if (line.trim() !== '') this.#write(`| ${line}`);
  }
}
