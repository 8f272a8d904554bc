/** Tunnels a socket over a Kuafu stream, with half-close and backpressure. Used for guests' consoles, connections and migrations. */
import type { Duplex } from 'node:stream';
import type { StreamCall, StreamContext, StreamMessage } from '../kuafu/contract.ts';
import type { TunnelMessage } from './keeper-contract.ts';

type Send = (body: TunnelMessage, attachment?: Buffer) => Promise<void>;

export function serveTunnel(socket: Duplex, { incoming, send, signal }: StreamContext<TunnelMessage, TunnelMessage>): Promise<void> {
  signal.addEventListener('abort', () => socket.destroy(), { once: true });
  return pipeBothWays(socket, incoming, send, () => {});
}

export async function openTunnel<Reply>(socket: Duplex, call: StreamCall<TunnelMessage, TunnelMessage, Reply>): Promise<Reply> {
  try {
    await pipeBothWays(socket, call, call.send.bind(call), () => call.end());
    return await call.reply;
  } finally {
    call.cancel();
  }
}

async function pipeBothWays(
  socket: Duplex,
  incoming: AsyncIterable<StreamMessage<TunnelMessage>>,
  send: Send,
  onSent: () => void,
): Promise<void> {
  socket.on('error', () => {}); // reads and writes report the error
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
