import { setImmediate as settle } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { ClientContext } from '../../../../services/pangu/client/context.ts';
import { FileReader } from '../../../../services/pangu/client/file-reader.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';

/** A reader of a file that contains "one". Chunk `i` is on the node `i`, and the master knows only three bytes of the last chunk. */
async function openGrowingFile(kind: string) {
  const file = { chunks: ['one'], down: '', replyDelay: Promise.resolve() };
  const locate = async () => ({
    settled: true,
    chunks: file.chunks.map((text, i, all) => ({
      chunk: `${i}`,
      offset: all.slice(0, i).join('').length,
      replicas: [{ node: `${i}`, address: `${i}` }],
      ...(i < all.length - 1 ? { length: text.length } : { length: 3, open: true, primary: kind === 'log' ? `${i}` : undefined }),
    })),
  });
  const chunkState = async ({ node }: { node: string }) => {
    if (node === file.down) throw new Error('connection refused');
    const { length } = file.chunks[Number(node)]!;
    await file.replyDelay;
    return { leads: true, sealed: false, length, acknowledgedLength: length };
  };
  const read = async ({ chunk }: { chunk: string }, offset: number, length: number) =>
    Buffer.from(file.chunks[Number(chunk)]!.slice(offset, offset + length));
  const context = {
    clock: new ManualClock(),
    masters: { locate, open: async () => ({ file: 'f', stat: { kind, state: 'open' }, ...(await locate()) }) },
    chunkServerAt: () => ({ chunkState }),
    local: { read },
  };
  return { file, reader: await FileReader.open(context as unknown as ClientContext, '/file') };
}

describe.each(['log', 'append'])('a reader of a growing %s file', (kind) => {
  it('sees what was acknowledged while another read asked for the length', async () => {
    const { file, reader } = await openGrowingFile(kind);
    let reply!: () => void;
    file.replyDelay = new Promise((resolve) => (reply = resolve));

    file.chunks[0] += 'two';
    const earlier = reader.read(3, 3);
    await settle();
    file.chunks[0] += 'six';
    const later = reader.read(6, 3);
    reply();

    expect((await Promise.all([earlier, later])).map(String)).toEqual(['two', 'six']);
  });

  it('sees all of the next chunk when the server of its last one is gone', async () => {
    const { file, reader } = await openGrowingFile(kind);
    file.down = '0';
    file.chunks.push('twosix');

    expect(String(await reader.read(6, 3))).toBe('six');
  });
});
