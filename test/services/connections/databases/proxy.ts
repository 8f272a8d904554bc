import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import type { Harness } from './harness.ts';

/** `cuts` sees each block of plain traffic, and decides whether the connection is cut in its place. */
export async function startProxy(
  h: Harness,
  cuts: (block: Buffer, isReply: boolean) => boolean,
): Promise<{ url: string; connections(): number }> {
  const url = new URL(`${h.server.url}?sslmode=disable`);
  const port = Number(url.port);
  let connections = 0;
  const server = createServer({ noDelay: true }, (client) => {
    connections++;
    const database = connect({ port, host: '127.0.0.1', noDelay: true });
    for (const from of [client, database]) {
      const to = from === client ? database : client;
      from.on('error', () => {}).on('close', () => to.destroy());
      from.on('data', (block) => (cuts(block, from === database) ? from.destroy() : to.write(block)));
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  h.defer(async () => server.close());
  url.port = String((server.address() as AddressInfo).port);
  return { url: url.href, connections: () => connections };
}
