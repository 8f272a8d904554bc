/** Carries a connection over a stream of Kuafu. Each side may finish sending before the other, and sends no faster than the other reads. */
import type { Duplex } from 'node:stream';
import type { StreamCall, StreamContext, StreamMessage } from '../kuafu/contract.ts';
import type { Piece } from './keeper-contract.ts';

type Send = (body: Piece, attachment?: Buffer) => Promise<void>;

/** The handler's side. Resolves when both sides have finished. */
export function answerStream(socket: Duplex, { incoming, send, signal }: StreamContext<Piece, Piece>): Promise<void> {
  signal.addEventListener('abort', () => socket.destroy(), { once: true });
  return join(socket, incoming, send, () => {});
}

/** The caller's side. @returns the reply */
export async function callStream<Reply>(socket: Duplex, call: StreamCall<Piece, Piece, Reply>): Promise<Reply> {
  try {
    await join(socket, call, call.send.bind(call), () => call.end());
    return await call.reply;
  } finally {
    call.cancel();
  }
}

async function join(socket: Duplex, incoming: AsyncIterable<StreamMessage<Piece>>, send: Send, onSent: () => void): Promise<void> {
  socket.on('error', () => {}); // reads and writes report it
  const sendAll = async (): Promise<void> => {
    for await (const chunk of socket.iterator({ destroyOnReturn: false })) await send({}, chunk as Buffer);
    await send({ isEnd: true });
    onSent();
  };
  const writeAll = async (): Promise<void> => {
    for await (const { body, attachment } of incoming) {
      if (body.isEnd) socket.end();
      else await new Promise<void>((resolve, reject) => socket.write(attachment, (error) => (error ? reject(error) : resolve())));
    }
  };
  await Promise.all([sendAll(), writeAll()]).catch((error) => {
    socket.destroy();
    throw error;
  });
}
