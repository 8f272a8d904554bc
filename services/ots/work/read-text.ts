/** Streams the text of a file that OTS imports, as UTF-8, whatever its compression. Only a few blocks are in memory. */
import { byteOrderMarkOf } from '../../base/decode-text.ts';
import { messageOf } from '../../base/errors.ts';

export type Blocks = AsyncIterable<Uint8Array>;

/** The rest of the file cannot be read, and what came before may be damaged too. */
export class UnreadableFile extends Error {
  override readonly name = 'UnreadableFile';
}

/** Input bytes per decompression call. Zstd can expand one byte to 32,000, and returns all the output of a slice at once. */
const COMPRESSED_SLICE_BYTES = { gzip: 64 * 1024, bzip2: 64 * 1024, zstd: 1_024 } as const;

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
    const mark = byteOrderMarkOf(start);
    const text = withoutStart(all, mark?.bytes ?? 0);
    // UTF-8 is checked record by record, so that an invalid one does not end the file.
    yield* mark && mark.encoding !== 'utf-8' ? decoded(text, mark.encoding) : text;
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

/** @param bytes at most those of the first block */
async function* withoutStart(blocks: Blocks, bytes: number): Blocks {
  let skipped = bytes;
  for await (const block of blocks) {
    yield block.subarray(skipped);
    skipped = 0;
  }
}

async function* decoded(blocks: Blocks, encoding: string): Blocks {
  const { loadEncoding, Transcoder } = await import('../../datasets/client.ts');
  const invalid = (line: number): Error => new UnreadableFile(`it is damaged or cut off (line ${line} is not UTF-16 text)`);
  const transcoder = new Transcoder(await loadEncoding(encoding), invalid);
  for await (const block of blocks) yield transcoder.push(block);
  transcoder.end();
}
