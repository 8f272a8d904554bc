/** Compares the reader of text with Python's codecs, on generated files that are read in random ranges and blocks. */
import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import type { SplitsFile } from '../../../../services/datasets/contract.ts';
import { FileInput, type InputSlice, type Storage } from '../../../../services/datasets/files/input-files.ts';
import { asTableFiles } from '../../../../services/datasets/files/table-files.ts';
import { checkedText } from '../../../../services/datasets/files/text-pieces.ts';
import { inferTable } from '../../../../services/datasets/schema/infer-table.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';

/** Writes random lines, cuts a byte out of every second file, and prints what a strict decoder makes of each. */
const GENERATOR = `
import json, random, sys
codec, letters, seed, count = sys.argv[1:]
random.seed(seed)
files = []
for i in range(int(count)):
    lines = ('x' + ''.join(random.choices(letters + ',1', k=random.randrange(30))) for _ in range(random.randrange(1, 80)))
    data = '\\n'.join(lines).encode(codec)
    if i % 2:
        at = random.randrange(2, len(data) + 2)
        data = data[:at] + data[at + 1:]
    try:
        files.append({'hex': data.hex(), 'text': data.decode(codec)})
    except UnicodeDecodeError as error:
        files.append({'hex': data.hex(), 'line': data[:error.start].decode(codec).count('\\n') + 1})
print(json.dumps(files))
`;

interface GeneratedFile {
  hex: string;
  text?: string;
  /** The first invalid one. */
  line?: number;
}

const generate = (codec: string, letters: string): GeneratedFile[] =>
  JSON.parse(execFileSync('python3', ['-c', GENERATOR, codec, letters, `${RUN_SEED}`, `${seeds(240)}`], { encoding: 'utf8' }));

function inputOf(bytes: Buffer, kind: 'lines' | 'csv'): FileInput {
  const open = () => ({ read: async (at: number, length: number) => bytes.subarray(at, at + length), close: async () => {} });
  return new FileInput({ open } as unknown as Storage, [], { kind });
}

async function textOf(pieces: AsyncIterable<InputSlice>): Promise<string> {
  const parts: Uint8Array[] = [];
  for await (const { block, start, end } of pieces) parts.push(block.subarray(start, end));
  return String(Buffer.concat(parts));
}

describe.skipIf(lacks('python3')).each([
  ['utf-8', 'utf-8', 'ł飞😀\ufffd'],
  ['utf-16le', 'utf-16-le', 'Ċ上😀'],
  ['utf-16be', 'utf-16-be', 'Ċ上😀'],
  ['windows-1250', 'cp1250', 'łęŚ€'],
  ['windows-1252', 'cp1252', 'ö€œ'],
  ['gb18030', 'gb18030', '张李😀'],
  ['shift_jis', 'cp932', '表売ｱ\x1a'],
  ['euc-kr', 'cp949', '한똠뷁'],
])('text in %s', (encoding, codec, letters) => {
  const random = seededRandom(RUN_SEED);

  test("is what Python decodes, or fails at Python's line, however it comes in blocks", async () => {
    for (const { hex, text, line } of generate(codec, letters)) {
      const block = Buffer.from(hex, 'hex');
      async function* pieces(): AsyncGenerator<InputSlice> {
        for (let start = 0, end = 0; start < block.length; start = end) {
          end = Math.min(block.length, start + 1 + random.int(random.next() < 0.5 ? 3 : 300));
          yield { block, start, end, path: '/in', first: start === 0 };
        }
      }
      const reading = textOf(checkedText(pieces(), { encoding }));
      if (line === undefined) expect(await reading).toBe(text);
      else await expect(reading, hex).rejects.toThrow(`/in, line ${line} is not ${encoding.toUpperCase()} text`);
    }
  });

  test('is the same when instances share the lines of a file', async () => {
    for (const { hex, text } of generate(codec, letters)) {
      const bytes = Buffer.from(hex, 'hex');
      const cuts = [0, random.int(bytes.length), random.int(bytes.length), bytes.length].sort((a, b) => a - b);
      const ranges = cuts.slice(1).map((end, i): [number, number, number] => [0, cuts[i]!, end - cuts[i]!]);
      const splits: SplitsFile = { files: ['/in'], encoding, instances: [ranges.filter(([, , length]) => length > 0)] };
      const reading = textOf(inputOf(bytes, 'lines').pieces(splits, 0));
      if (text === undefined) await expect(reading).rejects.toThrow(/\/in, line \d+ (after byte \d+ )?is not/);
      else expect(await reading).toBe(text);
    }
  });
});

test.each([
  ['utf-8', Buffer.from('\ufeff'), Buffer.from('飞天飞天飞天,7\n')],
  ['gbk', Buffer.alloc(0), Buffer.from(`${'\xb7\xc9\xcc\xec'.repeat(3)},7\n`, 'latin1')],
])('samples of a large file in %s cut no character and no row', async (encoding, mark, row) => {
  const bytes = Buffer.concat([mark, Buffer.from('name,n\n'), Buffer.alloc(100_000 * row.length, row)]);
  for (const extra of [0, 2, 4, 6]) {
    const files = asTableFiles(inputOf(bytes, 'csv'), { files: ['/in'], sizes: [bytes.length] });
    const { columns, sampled } = await inferTable(files, 'csv', new Set(), { encoding }, (1 << 20) + extra);
    expect({ types: columns.map(({ type }) => type), sampled }).toEqual({ types: ['VARCHAR', 'BIGINT'], sampled: true });
  }
});
