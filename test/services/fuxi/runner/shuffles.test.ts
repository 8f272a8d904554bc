import { afterAll, beforeAll, expect, test } from 'vitest';
import { attemptPath, rangesDirectory, type Shuffle, type TaskInput, type TaskOutput } from '../../../../services/fuxi/contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

const INSTANCES = 3;
const all = Array.from({ length: INSTANCES }, (_, i) => i);
/** Each instance writes the same keys, in no order. */
const write: EncodedProgram = { command: ['sh', '-c', 'for key in c a d b a; do printf "%s\\t%s\\n" $key $FEITIAN_INSTANCE; done'] };

/** What each instance of the second task reads. */
async function read(by: Shuffle, program: EncodedProgram = write): Promise<string[]> {
  const job = await node.job();
  const shuffled: TaskOutput = { kind: 'shuffle', directory: await job.directory('write'), partitions: 1, by };
  okay(await job.run({ task: 'write', program, output: shuffled, instances: all }));
  const directory = rangesDirectory(job.runId, 'read');
  await node.pangu.mkdir(directory, { recursive: true });
  const winners = { instances: INSTANCES, first: 1, exceptions: {} };
  const input: TaskInput = {
    kind: 'shuffle',
    from: [{ task: 'write', directory: shuffled.directory, winners, by }],
    ...(by === 'range' ? { ranges: { directory, count: INSTANCES } } : {}),
  };
  const output: TaskOutput = { kind: 'files', directory: await job.directory('read') };
  okay(await job.run({ task: 'read', program: { command: ['cat'] }, input, output, instances: all }));
  const files = await Promise.all(all.map((i) => node.pangu.readFile(attemptPath(output.directory, i, 1))));
  return files.map((file) => file.toString().replaceAll('\t', '').trimEnd().replaceAll('\n', ' '));
}

test('one-to-one: each instance reads what one instance wrote, in its order', async () => {
  expect(await read('one-to-one')).toEqual(['c0 a0 d0 b0 a0', 'c1 a1 d1 b1 a1', 'c2 a2 d2 b2 a2']);
});

test('broadcast: each instance reads everything, sorted by key', async () => {
  const everything = 'a0 a0 a1 a1 a2 a2 b0 b1 b2 c0 c1 c2 d0 d1 d2';
  expect(await read('broadcast')).toEqual([everything, everything, everything]);
});

test('range: what the instances read, one after the other, is sorted by key', async () => {
  const parts = await read('range');
  expect(parts.join(' ')).toBe('a0 a0 a1 a1 a2 a2 b0 b1 b2 c0 c1 c2 d0 d1 d2');
  expect(parts.every((part) => part !== '')).toBe(true);
});

test('range: a module that combines sends one record for each key', async () => {
  await node.pangu.writeFile(
    '/count.ts',
    `export const map = { combine: 'sum', run(emit) { for (const key of ['c', 'a', 'd', 'b', 'a']) emit(key, 1); } };`,
  );
  const parts = await read('range', { module: 'pangu://test/count.ts#map' });
  expect(parts.join(' ')).toBe('a2 a2 a2 b1 b1 b1 c1 c1 c1 d1 d1 d1');
});
