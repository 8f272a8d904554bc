/** Streams the text of a file that OTS imports, as UTF-8, whatever its compression. Only a few blocks are in memory. */
import { messageOf } from '../../base/errors.ts';

export type Blocks = AsyncIterable<Uint8Array>;

/** The rest of the file cannot be read, and what came before may be damaged too. */
export class UnreadableFile extends Error {
  override readonly name = 'UnreadableFile';
}

/** Input bytes per decompression call. Zstd can expand one byte to 32,000, and returns all the output of a slice at once. */
const COMPRESSED_SLICE_BYTES = { gzip: 64 * 1024, bzip2: 64 * 1024, zstd: 1_024 } as const;
const UTF_16: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };

/** @returns `start`, with at least `bytes` unless the input is shorter, and `all`, the whole stream from its beginning */
export async function peek(blocks: Blocks, bytes: number): Promise<{ start: Buffer; all: Blocks }> {
  const iterator = blocks[Symbol.asyncIterator]();
  const parts: Uint8Array[] = [];
  for (let length = 0; length < bytes; length += parts.at(-1)!.length) {
    const { done, value } = await iterator.next();
    if (done) break;
    parts.push(value);
  }
  const start = Buffer.concat(parts);
  async function* all(): Blocks {
    yield start;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return { start, all: all() };
}

export async function* sliced(blocks: Blocks, bytes: number): Blocks {
  for await (const block of blocks) for (let at = 0; at < block.length; at += bytes) yield block.subarray(at, at + bytes);
}

/** Decompresses and decodes a file, and strips its byte-order mark. Errors: UnreadableFile, and those of `stored`. */
export async function* readText(name: string, stored: Blocks): Blocks {
  let failure: unknown;
  async function* watched(): Blocks {
    try {
      yield* stored;
    } catch (error) {
      failure = error;
      throw error;
    }
  }
  try {
    const { start, all } = await peek(await decompressed(name, watched()), 3);
    const encoding = UTF_16[start.toString('hex', 0, 2)];
    if (encoding) return yield* decoded(all, encoding);
    let skipped = start.toString('hex', 0, 3) === 'efbbbf' ? 3 : 0;
    for await (const block of all) {
      yield block.subarray(skipped);
      skipped = 0;
    }
  } catch (cause) {
    // A failure of object storage must not be reported as a damaged file.
    if (failure || cause instanceof UnreadableFile) throw failure ?? cause;
    throw new UnreadableFile(`it is damaged or cut off (${messageOf(cause)})`, { cause });
  }
}

async function decompressed(name: string, stored: Blocks): Promise<Blocks> {
  // Imported lazily, because most frontends never import a table.
  const { decompress, COMPRESSION_HEADER_BYTES, detectCompression } = await import('../../datasets/client.ts');
  const { start, all } = await peek(stored, COMPRESSION_HEADER_BYTES);
  const compression = detectCompression(name, start);
  if (compression?.kind === 'other')
    throw new UnreadableFile(`it is ${compression.what}. An import reads text, also packed with gzip or zstd`);
  return compression ? decompress(sliced(all, COMPRESSED_SLICE_BYTES[compression.kind]), compression.kind) : all;
}

async function* decoded(blocks: Blocks, encoding: string): Blocks {
  const decoder = new TextDecoder(encoding, { fatal: true });
  for await (const block of blocks) yield Buffer.from(decoder.decode(block, { stream: true }));
  yield Buffer.from(decoder.decode());
}
