/** Decompresses a file while it is read. Only one or two blocks are in memory, however long the file is. */
import { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { Decompress } from 'fzstd';
import { LARGE_CHUNKS } from '../../base/zlib-options.ts';
import type { Compression } from '../core/compression.ts';
import { unbzip } from './unbzip.ts';

type Bytes = AsyncIterable<Uint8Array>;

/** Compressed bytes that are processed at a time. Decompressed text is about five times as long. */
const SLICE_BYTES = 64 * 1024;

/**
 * Decompresses gzip, zstd or bzip2, including concatenated members. Corrupt files throw the library's error. For zstd, checksums are not verified, so
 * corruption that still decompresses is not detected.
 */
export function decompress(compressed: Bytes, compression: Compression): Bytes {
  if (compression === 'gzip') return gunzip(compressed);
  return compression === 'zstd' ? unzstd(slices(compressed)) : unbzip(compressed);
}

async function* gunzip(compressed: Bytes): Bytes {
  const source = Readable.from(compressed, { objectMode: false });
  const gunzip = createGunzip(LARGE_CHUNKS);
  source.on('error', (error) => gunzip.destroy(error));
  try {
    yield* source.pipe(gunzip);
  } finally {
    source.destroy();
    gunzip.destroy();
  }
}

async function* unzstd(compressed: Bytes): Bytes {
  const ready: Uint8Array[] = [];
  const decoder = new Decompress((bytes) => void ready.push(bytes));
  for await (const bytes of compressed) {
    decoder.push(bytes);
    yield* ready.splice(0);
  }
  decoder.push(new Uint8Array(0), true);
  yield* ready.splice(0);
}

async function* slices(bytes: Bytes): Bytes {
  for await (const { buffer, byteOffset, length } of bytes)
    for (let start = 0; start < length; start += SLICE_BYTES)
      yield new Uint8Array(buffer, byteOffset + start, Math.min(SLICE_BYTES, length - start));
}
