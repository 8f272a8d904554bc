/** Serves a disk by the Network Block Device protocol: the fixed newstyle handshake, and simple replies. Requests run in parallel. */
import type { Socket } from 'node:net';

/** A write is durable when it resolves, so a flush has nothing to do. */
export interface BlockDevice {
  /** The size reported to a new connection. */
  readonly bytes: number;
  read(position: number, length: number): Promise<Buffer>;
  write(position: number, data: Buffer): Promise<void>;
  trim(position: number, length: number): Promise<void>;
}

const MAGIC = { option: 0x49484156454f5054n, optionReply: 0x3e889045565a9n, request: 0x25609513, reply: 0x67446698 };
const OPTION = { abort: 2, info: 6, go: 7 };
const OPTION_REPLY = { ack: 1, info: 3, unsupported: 0x80000001 };
const COMMAND = { read: 0, write: 1, disconnect: 2, flush: 3, trim: 4 };
const [EINVAL, ENOSPC] = [22, 28];
/** NBD_FLAG_FIXED_NEWSTYLE and NO_ZEROES. */
const HANDSHAKE_FLAGS = 1 | 2;
/** NBD_FLAG_HAS_FLAGS, SEND_FLUSH, SEND_FUA and SEND_TRIM. */
const EXPORT_FLAGS = 1 | 4 | 8 | 32;
const OPTION_BYTES_MAX = 64 * 1024;
/** The maximum that the protocol lets clients assume. A trim carries no data, and may be longer. */
const REQUEST_BYTES_MAX = 32 * 1024 * 1024;
/** Backpressure: no further requests are read while this many bytes are in flight. Small requests count as 64 KiB. */
const IN_FLIGHT_BYTES_MAX = 16 * 1024 * 1024;
const REQUEST_COST_MIN = 64 * 1024;

/** Resolves when the client disconnects. Rejects, and closes the connection, if the client violates the protocol or the device fails. */
export async function serveNbd(socket: Socket, device: BlockDevice): Promise<void> {
  const input = new ExactReader(socket);
  try {
    if (await negotiate(socket, input, device.bytes)) await transmit(socket, input, device);
  } catch (error) {
    if (!(error instanceof ConnectionEnded)) throw error;
  } finally {
    socket.destroy();
  }
}

/** @returns false if the client aborts the handshake */
async function negotiate(socket: Socket, input: ExactReader, bytes: number): Promise<boolean> {
  socket.write(Buffer.concat([Buffer.from('NBDMAGICIHAVEOPT'), Buffer.of(0, HANDSHAKE_FLAGS)]));
  await input.read(4);
  for (;;) {
    const head = await input.read(16);
    const [option, length] = [head.readUInt32BE(8), head.readUInt32BE(12)];
    if (head.readBigUInt64BE(0) !== MAGIC.option || length > OPTION_BYTES_MAX) throw new Error('the client does not speak NBD');
    await input.read(length);
    const reply = (type: number, data = Buffer.alloc(0)): void => {
      const start = Buffer.alloc(20);
      start.writeBigUInt64BE(MAGIC.optionReply);
      for (const [i, value] of [option, type, data.length].entries()) start.writeUInt32BE(value, 8 + 4 * i);
      socket.write(Buffer.concat([start, data]));
    };
    if (option === OPTION.go || option === OPTION.info) {
      const info = Buffer.alloc(12);
      info.writeBigUInt64BE(BigInt(bytes), 2);
      info.writeUInt16BE(EXPORT_FLAGS, 10);
      reply(OPTION_REPLY.info, info);
    }
    reply(Object.values(OPTION).includes(option) ? OPTION_REPLY.ack : OPTION_REPLY.unsupported);
    if (option === OPTION.go || option === OPTION.abort) return option === OPTION.go;
  }
}

async function transmit(socket: Socket, input: ExactReader, device: BlockDevice): Promise<void> {
  let inFlightBytes = 0;
  let onDone = (): void => {};
  const oneDone = (): Promise<void> => new Promise((resolve) => (onDone = resolve));
  const answer = async (request: Buffer, data: Buffer | undefined): Promise<void> => {
    const [command, position, length] = [request.readUInt16BE(6), Number(request.readBigUInt64BE(16)), request.readUInt32BE(24)];
    const isInside = position + length <= device.bytes;
    const reply = Buffer.alloc(16);
    reply.writeUInt32BE(MAGIC.reply);
    request.copy(reply, 8, 8, 16);
    let read: Buffer | undefined;
    if (command === COMMAND.read && isInside) read = await device.read(position, length);
    else if (data && isInside) await device.write(position, data);
    else if (command === COMMAND.trim && isInside) await device.trim(position, length);
    else if (command !== COMMAND.flush) reply.writeUInt32BE(data ? ENOSPC : EINVAL, 4);
    await new Promise((resolve) => {
      socket.cork();
      if (read) socket.write(reply);
      socket.write(read ?? reply, resolve);
      // Replies that are ready together leave in one system call.
      process.nextTick(() => socket.uncork());
    });
  };
  for (;;) {
    while (inFlightBytes >= IN_FLIGHT_BYTES_MAX) await oneDone();
    const request = await input.read(28);
    const [command, length] = [request.readUInt16BE(6), request.readUInt32BE(24)];
    const dataBytes = command === COMMAND.trim ? 0 : length;
    if (request.readUInt32BE(0) !== MAGIC.request || dataBytes > REQUEST_BYTES_MAX)
      throw new Error('the client sent an invalid NBD request');
    if (command === COMMAND.disconnect) break;
    const data = command === COMMAND.write ? await input.read(length) : undefined;
    const cost = Math.max(dataBytes, REQUEST_COST_MIN);
    inFlightBytes += cost;
    void answer(request, data)
      .catch((error) => socket.destroy(error))
      .then(() => {
        inFlightBytes -= cost;
        onDone();
      });
  }
  while (inFlightBytes > 0) await oneDone();
}

class ConnectionEnded extends Error {}

class ExactReader {
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(socket: Socket) {
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  async read(length: number): Promise<Buffer> {
    if (this.#rest.length < length) {
      const parts = this.#rest.length > 0 ? [this.#rest] : [];
      for (let have = this.#rest.length; have < length; have += parts.at(-1)!.length) {
        const { done, value } = await this.#chunks.next();
        if (done) throw new ConnectionEnded();
        parts.push(value);
      }
      this.#rest = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    }
    const bytes = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(length);
    return bytes;
  }
}
