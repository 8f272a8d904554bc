import { connect, type Socket, type SocketConnectOpts } from 'node:net';
import { recycleAttachment } from '../buffers.ts';
import { adoptAcceptedSocket } from '../transports/frame-reader.ts';
import { KEEP_ALIVE } from '../transports/sockets.ts';
import type { Side, SideEvents } from './side.ts';

/** Backpressure threshold for bytes that the peer has not read. Enough for a fast socket, and small enough for thousands of sockets. */
const UNREAD_BYTES_MAX = 256 * 1024;
/** How long a peer may take to close after it has received everything. */
const LINGER_MS = 1_000;
/** All sockets read into one shared buffer, and the bytes are copied out. That is cheaper than Node's new 64 KiB buffer for each read. */
const SCRATCH = Buffer.allocUnsafeSlow(256 * 1024);

/** One side of a connection that the host's RPC proxy relays: the socket of a process, with raw bytes in both directions and backpressure. */
export class SocketSide implements Side {
  /** Resolves when the socket is closed, for whatever reason. */
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  #events: SideEvents | undefined;
  /** Bytes that arrived before `start`; the socket is paused meanwhile. */
  #early: Buffer[] = [];
  #hasPeerEnded = false;
  #isClosed = false;
  #drained: Promise<void> | undefined;
  #onDrained: (() => void) | undefined;

  private constructor(open: (reader: Reader) => Socket) {
    this.#socket = open(readerOf((chunk) => this.#read(chunk)));
    this.closed = new Promise((resolve) => this.#socket.once('close', () => resolve()));
    this.#socket.on('drain', () => this.#handleDrain());
    this.#socket.on('error', (error) => this.#broken(error.message));
    this.#socket.on('end', () => this.#handleEnd());
    this.#socket.on('close', () => this.#broken('the connection is closed'));
  }

  /** Wraps a socket that a server with `pauseOnConnect` has accepted. */
  static accepted(socket: Socket): SocketSide {
    return new SocketSide((reader) => adoptAcceptedSocket(socket, reader));
  }

  /** Rejects with the reason if it cannot connect. */
  static async connected(target: { host: string; port: number }, signal: AbortSignal): Promise<SocketSide> {
    let socket!: Socket;
    const side = new SocketSide(({ onread }) => {
      const options: SocketConnectOpts = { ...target, noDelay: true, ...KEEP_ALIVE, onread };
      return (socket = connect(options));
    });
    await new Promise<void>((resolve, reject) => {
      const settled = (): void => {
        signal.removeEventListener('abort', abort);
        socket.off('connect', onConnect).off('error', onError);
      };
      const onConnect = (): void => {
        settled();
        resolve();
      };
      const onError = (error: unknown): void => {
        settled();
        socket.destroy();
        reject(error);
      };
      const abort = (): void => onError(signal.reason);
      socket.once('connect', onConnect).once('error', onError);
      signal.addEventListener('abort', abort);
      if (signal.aborted) abort();
    });
    return side;
  }

  start(events: SideEvents): void {
    this.#events = events;
    const early = this.#early;
    this.#early = [];
    const waits = early.map((chunk) => events.bytes(chunk)).filter((drained) => drained !== undefined);
    if (this.#isClosed) return events.broken('the connection is closed');
    if (this.#hasPeerEnded) return events.ended();
    if (waits.length > 0) this.#resumeAfter(waits.at(-1)!);
    else this.#socket.resume();
  }

  write(chunk: Buffer): Promise<void> | undefined {
    const socket = this.#socket;
    if (this.#isClosed || !socket.writable) return undefined;
    // Large chunks may come from Kuafu's buffer pool, and are returned to it once written.
    if (chunk.length < SCRATCH.length / 4) socket.write(chunk);
    else socket.write(chunk, () => recycleAttachment(chunk));
    if (socket.writableLength <= UNREAD_BYTES_MAX) return undefined;
    return (this.#drained ??= new Promise((resolve) => {
      this.#onDrained = resolve;
    }));
  }

  end(): void {
    if (this.#isClosed) return;
    this.#socket.end(() => {
      const linger = setTimeout(() => this.#socket.destroy(), LINGER_MS).unref();
      this.#socket.once('close', () => clearTimeout(linger));
    });
  }

  break(): void {
    this.#isClosed = true;
    this.#socket.destroy();
    this.#handleDrain();
  }

  /** Returns whether to continue reading the socket. */
  #read(chunk: Buffer): boolean {
    if (this.#isClosed) return true;
    if (!this.#events) {
      this.#early.push(chunk);
      return false;
    }
    const drained = this.#events.bytes(chunk);
    if (!drained) return true;
    this.#resumeAfter(drained);
    return false;
  }

  #resumeAfter(drained: Promise<void>): void {
    this.#socket.pause();
    drained.then(() => {
      if (!this.#isClosed) this.#socket.resume();
    });
  }

  #handleEnd(): void {
    this.#hasPeerEnded = true;
    if (!this.#isClosed) this.#events?.ended();
  }

  #broken(reason: string): void {
    this.#handleDrain();
    if (this.#isClosed) return;
    this.#isClosed = true;
    // After the peer has ended its side, the socket closes by itself, which is not an error.
    if (!this.#hasPeerEnded) this.#events?.broken(reason);
  }

  #handleDrain(): void {
    this.#drained = undefined;
    this.#onDrained?.();
  }
}

type Reader = Parameters<typeof adoptAcceptedSocket>[1];

function readerOf(read: (chunk: Buffer) => boolean): Reader {
  return { onread: { buffer: () => SCRATCH, callback: (bytes) => read(Buffer.from(SCRATCH.subarray(0, bytes))) }, read };
}
