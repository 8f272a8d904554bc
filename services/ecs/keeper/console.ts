/** The text console of a guest, across reboots. Its output goes to the log and to all attached clients. */
import { Duplex, type Readable, type Writable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';

/** Scrollback sent to a client that attaches. */
const SCROLLBACK_BYTES = 4_096;
const LINE_LENGTH_MAX = 2_000;
/** A client that falls further behind is disconnected, because the guest must not wait for it. */
const BACKLOG_BYTES_MAX = 1024 * 1024;
/** Characters logged per minute, so that a guest cannot fill its node's disk. A boot prints about 50 KiB. */
const LOGGED_PER_MINUTE_MAX = 1024 * 1024;

export class GuestConsole {
  readonly #write: (line: string) => void;
  readonly #clients = new Set<Duplex>();
  #scrollback: Buffer = Buffer.alloc(0);
  #logged = { minute: 0, length: 0 };

  constructor(write: (line: string) => void) {
    this.#write = write;
  }

  show(output: Readable): void {
    const decoder = new TextDecoder();
    let line = '';
    output.on('data', (chunk: Buffer) => {
      this.#scrollback = Buffer.concat([this.#scrollback, chunk]).subarray(-SCROLLBACK_BYTES);
      for (const client of this.#clients) {
        if (client.readableLength > BACKLOG_BYTES_MAX) client.destroy(new Error('the console prints faster than it is read'));
        else client.push(chunk);
      }
      const lines = (line + decoder.decode(chunk, { stream: true })).split('\n');
      line = lines.at(-1)!.length > LINE_LENGTH_MAX ? '' : lines.pop()!;
      for (const each of lines) this.#log(each);
    });
    output.once('end', () => this.#log(line));
  }

  /** Attaches a client. `keyboard` returns the console input of the current boot. The returned stream ends when the client closes its input. */
  attach(keyboard: () => Writable | undefined): Duplex {
    const client: Duplex = new Duplex({
      read: () => {},
      write: (chunk, _encoding, done) => void (keyboard()?.write(chunk, () => done()) ?? done()),
      final: (done) => {
        this.#clients.delete(client);
        client.push(null);
        done();
      },
    });
    client.push(this.#scrollback.subarray(this.#scrollback.length === SCROLLBACK_BYTES ? this.#scrollback.indexOf('\n') + 1 : 0));
    this.#clients.add(client.once('close', () => this.#clients.delete(client)));
    return client;
  }

  #log(raw: string): void {
    const minute = Math.floor(Date.now() / 60_000);
    if (this.#logged.minute !== minute) this.#logged = { minute, length: 0 };
    if (this.#logged.length > LOGGED_PER_MINUTE_MAX) return;
    this.#logged.length += raw.length + 1;
    if (this.#logged.length > LOGGED_PER_MINUTE_MAX)
      return this.#write('(the console prints too much; the rest of this minute is left out)');
    const line = stripVTControlCharacters(raw).replace(/[^\P{Cc}\t]/gu, '');
    // The prefix distinguishes the guest's lines from the keeper's own.
    if (line.trim() !== '') this.#write(`| ${line}`);
  }
}
