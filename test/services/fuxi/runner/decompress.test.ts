import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decompress } from '../../../../services/datasets/files/decompress.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { seeds } from '../../../helpers/seeds.ts';

const lines = (from: number, to: number): string => Array.from({ length: to - from + 1 }, (_, i) => `${from + i}\n`).join('');

/** The numbers from 1 to 10, a line each, in two members: `(seq 1 5 | zstd; seq 6 10 | zstd)`. */
const FILES = {
  gzip: Buffer.concat([gzipSync(lines(1, 5)), gzipSync(lines(6, 10))]),
  zstd: Buffer.from('KLUv/QRYUQAAMQoyCjMKNAo1CsVuNrgotS/9BFhZAAA2CjcKOAo5CjEwChNyKfA=', 'base64'),
  bzip2: Buffer.from(
    'QlpoOTFBWSZTWZ3OfYEAAALIAAAQPgAgACIYaDAByh/YXckU4UJCdzn2BEJaaDkxQVkmU1kBrsG6AAADyAAAEGHgIAAiGmNQhgDpQNzxdyRThQkAGuwboA==',
    'base64',
  ),
} as const;

async function* inBlocks(file: Uint8Array, bytes: number): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < file.length; start += bytes) yield file.subarray(start, start + bytes);
}

async function textOf(pieces: AsyncIterable<Uint8Array>): Promise<string> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return Buffer.concat(all).toString();
}

describe.each(['gzip', 'zstd', 'bzip2'] as const)('a file of %s', (compression) => {
  const file = FILES[compression];

  test.each([1, 7, 1_000])('of several members is read whole, in blocks of %d bytes', async (bytes) => {
    expect(await textOf(decompress(inBlocks(file, bytes), compression))).toBe(lines(1, 10));
  });

  test('that is cut off, or something else, is refused', async () => {
    await expect(textOf(decompress(inBlocks(file.subarray(0, -7), 1_000), compression))).rejects.toThrow();
    await expect(textOf(decompress(inBlocks(Buffer.from('no such thing, only some text'), 1_000), compression))).rejects.toThrow();
  });
});

/** `head -c 50000000 /dev/zero | bzip2`: equal bytes, of which one block holds 46 MB. */
const ZEROS = Buffer.from(
  'QlpoOTFBWSZTWQ4J4t8BX45AAMAAAAggADCATUZCoCWpCoCXMUFZJlNZk8TsPQAfaMEAwAAAEAAIIAAwzAmqaZUiDapSIPF3JFOFCQj9cpgw',
  'base64',
);

test.each<['gzip' | 'bzip2', () => Buffer, number]>([
  ['gzip', () => gzipSync(Buffer.alloc(200_000_000, 'a line\n')), 200_000_000],
  ['bzip2', () => ZEROS, 50_000_000],
])('a long file of %s comes in short pieces', async (compression, file, length) => {
  let longest = 0;
  let bytes = 0;
  for await (const piece of decompress(inBlocks(file(), 1 << 20), compression)) {
    longest = Math.max(longest, piece.length);
    bytes += piece.length;
  }
  expect(bytes).toBe(length);
  expect(longest).toBeLessThanOrEqual(256 * 1024);
});

describe.skipIf(lacks('bzip2'))('what the bzip2 command writes', () => {
  const noise = (bytes: number): Buffer => createHash('shake128', { outputLength: bytes }).update(String(bytes)).digest();
  const pack = (input: Buffer, level: number): Buffer => execFileSync('bzip2', [`-${level}`], { input, maxBuffer: Infinity });
  const unpack = (file: Buffer, bytes = 65_536): Promise<Buffer> => buffer(decompress(inBlocks(file, bytes), 'bzip2'));

  test('is read back, whatever its members and blocks', () => {
    const member = fc.oneof(
      fc.nat(250_000).map(noise),
      fc.nat(50_000).map((count) => Buffer.from(lines(1, count))),
    );
    return fc.assert(
      fc.asyncProperty(fc.array(member, { minLength: 1, maxLength: 3 }), fc.integer({ min: 100, max: 99_999 }), async (members, bytes) => {
        expect(await unpack(Buffer.concat(members.map((each, i) => pack(each, 1 + i))), bytes)).toEqual(Buffer.concat(members));
      }),
      { numRuns: seeds(24) },
    );
  });

  test('is read back when it is longer than the buffer', async () => {
    const bytes = noise(2_400_000);
    expect(await unpack(pack(bytes, 9))).toEqual(bytes);
  });

  test('never gives other bytes after a cut or a flipped bit', async () => {
    const text = Buffer.from(lines(1, 20));
    const file = pack(text, 1);
    for (let length = 1; length < file.length; length++) await expect(unpack(file.subarray(0, length))).rejects.toThrow();
    for (let bit = 0; bit < 8 * file.length; bit++) {
      const flipped = Buffer.from(file);
      flipped[bit >> 3]! ^= 1 << (bit & 7);
      expect(await unpack(flipped).catch(() => text)).toEqual(text);
    }
  });
});
