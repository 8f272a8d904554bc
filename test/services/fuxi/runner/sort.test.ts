import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { z } from 'zod';
import type { RecordFormat } from '../../../../services/datasets/contract.ts';
import { attemptPath, rangesDirectory, type TaskInput, type TaskOutput } from '../../../../services/fuxi/contract.ts';
import { sortOptionsSchema, sortOrder } from '../../../../services/fuxi/core/document/sort-options.ts';
import { planSplits } from '../../../../services/fuxi/core/plan/splits.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

type Options = z.input<typeof sortOptionsSchema>;

const winners = (instances: number) => ({ instances, first: 1, exceptions: {} });

/** Runs both tasks of a sort over files, whose names give their order. @returns the output of each instance */
async function sort(files: Buffer[], options: Options, { ranges = 3, format = { kind: 'lines' } as RecordFormat, memoryMiB = 256 } = {}) {
  const job = await node.job();
  const order = sortOrder(sortOptionsSchema.parse(options));
  const paths = files.map((_, i) => `/${job.runId}-${i}`);
  for (const [i, path] of paths.entries()) await node.pangu.writeFile(path, files[i]!);
  const planned = paths.map((path, i) => ({ path, size: files[i]!.length, splitBytes: 40_000, chunks: [] }));
  const { splits } = planSplits(planned, 'auto');
  const parts = splits.instances.length;

  const input: TaskInput = { kind: 'files', splits: await job.splits(splits), format };
  const shuffled: TaskOutput = { kind: 'shuffle', directory: await job.directory('sort.parts'), partitions: 1, by: 'range' };
  const instances = Array.from({ length: parts }, (_, i) => i);
  okay(await job.run({ task: 'sort.parts', program: { operator: 'sort', order, format }, input, output: shuffled, instances, memoryMiB }));

  const output: TaskOutput = { kind: 'files', directory: await job.directory('sort') };
  const agreed = rangesDirectory(job.runId, 'sort');
  await node.pangu.mkdir(agreed, { recursive: true });
  const from = [{ task: 'sort.parts', directory: shuffled.directory, winners: winners(parts), by: 'range' } as const];
  const merge = {
    task: 'sort',
    program: { operator: 'merge', order, format } as const,
    input: { kind: 'shuffle', from, ranges: { directory: agreed, count: ranges } } as TaskInput,
    output,
    memoryMiB,
  };
  // Two containers begin at the same time, and each finds no ranges yet.
  const all = Array.from({ length: ranges }, (_, i) => i);
  const halves = [0, 1].map((half) => job.run({ ...merge, instances: all.filter((i) => i % 2 === half), container: `half-${half}` }));
  const results = (await Promise.all(halves)).flatMap(okay);
  return { outputs: await Promise.all(all.map((i) => node.pangu.readFile(attemptPath(output.directory, i, 1)))), results };
}

const bySort = (input: Buffer, ...args: string[]): Buffer =>
  execFileSync('sort', args, { input, env: { ...process.env, LC_ALL: 'C' }, maxBuffer: 1 << 28 });

const random = seededRandom(4);
const line = (): string => `${random.int(500)}\t${random.int(1e9).toString(36)}${'~'.repeat(random.int(60))}\n`;
const files = [0, 1, 2].map(() => Buffer.from(Array.from({ length: 4_000 }, line).join('')));
const whole = Buffer.concat(files);

describe('the outputs, one after the other, are what sort gives', () => {
  test.each<[string, Options, string[]]>([
    ['whole lines', {}, []],
    ['a column of numbers, equal keys in the order of the input', { keys: [{ column: 1, numeric: true }] }, ['-s', '-t\t', '-k1,1n']],
    ['descending, each key once', { keys: [{ column: 1 }], descending: true, unique: true }, ['-s', '-u', '-t\t', '-k1,1r']],
    ['the first bytes, each once', { keys: [{ length: 3 }], unique: true }, ['-s', '-u', '-t\x01', '-k1.1,1.3']],
  ])('%s', async (_, options, args) => {
    const { outputs } = await sort(files, options);
    expect(Buffer.concat(outputs).equals(bySort(whole, ...args))).toBe(true);
    expect(outputs.every((output) => output.length > 0)).toBe(true);
  });

  test('in so little memory that all goes through the disk', async () => {
    const { outputs } = await sort(files, { keys: [{ column: 2 }] }, { memoryMiB: 0.02 });
    expect(Buffer.concat(outputs).equals(bySort(whole, '-s', '-t\t', '-k2,2'))).toBe(true);
  });

  test('half of the lines are the same', async () => {
    const same = files.map((file) => Buffer.from(file.toString().replace(/^\d*[02468]\t.*$/gm, 'the same')));
    const { outputs } = await sort(same, {}, { ranges: 5 });
    expect(Buffer.concat(outputs).equals(bySort(Buffer.concat(same)))).toBe(true);
  });
});

test('line ends of Windows become plain ones, and a last line gets one', async () => {
  const { outputs } = await sort([Buffer.from('b\r\na\r\n'), Buffer.from('c\n\nab')], {}, { ranges: 2 });
  expect(Buffer.concat(outputs).toString()).toBe('\na\nab\nb\nc\n');
});

test('records of a fixed length keep all their bytes', async () => {
  const records = Array.from({ length: 3_000 }, () => Buffer.from(Array.from({ length: 10 }, () => random.int(256))));
  const format: RecordFormat = { kind: 'fixed', bytes: 10 };
  const { outputs, results } = await sort([Buffer.concat(records)], { keys: [{ start: 2, length: 4 }, { start: 0 }] }, { format });
  const key = (record: Buffer): Buffer => Buffer.concat([record.subarray(2, 6), record]);
  const expected = records.sort((a, b) => Buffer.compare(key(a), key(b)));
  expect(Buffer.concat(outputs).equals(Buffer.concat(expected))).toBe(true);
  expect(results.reduce((sum, { recordsOut }) => sum + recordsOut, 0)).toBe(3_000);
});

test('no input gives empty outputs', async () => {
  const { outputs } = await sort([Buffer.alloc(0)], {});
  expect(outputs.map((output) => output.length)).toEqual([0, 0, 0]);
});
