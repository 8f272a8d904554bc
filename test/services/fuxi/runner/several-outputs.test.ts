import { afterAll, beforeAll, expect, test } from 'vitest';
import { attemptPath, type OneOutput, type Shuffle } from '../../../../services/fuxi/contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

test.each<[string, EncodedProgram]>([
  ['a command', { command: ['printf', 'b\\t2\\na\\t1\\n'] }],
  ['a module', { module: 'pangu://test/write.ts#write' }],
  ['a query', { sql: "select * from (values ('b', 2), ('a', 1))" }],
])('%s writes to a directory and to two tasks', async (_what, program) => {
  await node.pangu.writeFile('/write.ts', "export const write = { run(emit) { emit('b', 2); emit('a', 1); } };");
  const job = await node.job();
  const published: OneOutput = { kind: 'files', directory: await job.directory('write') };
  const toTask = async (by: Shuffle): Promise<OneOutput> => ({ kind: 'shuffle', directory: await job.directory(by), partitions: 1, by });
  const [inOrder, byKey] = [await toTask('one-to-one'), await toTask('hash')];
  const [result] = okay(await job.run({ task: 'write', program, output: { kind: 'several', outputs: [published, inOrder, byKey] } }));
  expect(result).toMatchObject({ bytesOut: 8, recordsOut: 2 });
  expect(String(await node.pangu.readFile(attemptPath(published.directory, 0, 1)))).toBe('b\t2\na\t1\n');

  const readBy = async (by: Shuffle, { directory }: OneOutput): Promise<string> => {
    const from = [{ task: 'write', directory, winners: { instances: 1, first: 1, exceptions: {} }, by }];
    const output: OneOutput = { kind: 'files', directory: await job.directory(`read-${by}`) };
    okay(await job.run({ task: `read-${by}`, program: { command: ['cat'] }, input: { kind: 'shuffle', from }, output }));
    return String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)));
  };
  expect(await readBy('one-to-one', inOrder)).toBe('b\t2\na\t1\n');
  expect(await readBy('hash', byKey)).toBe('a\t1\nb\t2\n');
});

test('a failed attempt leaves none of its outputs', async () => {
  const job = await node.job();
  const outputs: OneOutput[] = [
    { kind: 'files', directory: await job.directory('one') },
    { kind: 'shuffle', directory: await job.directory('two'), partitions: 1 },
  ];
  const { results } = await job.run({
    task: 'fail',
    program: { command: ['sh', '-c', 'echo a; exit 3'] },
    output: { kind: 'several', outputs },
  });
  expect(results).toMatchObject([{ ok: false, code: 'ProgramFailed' }]);
  for (const { directory } of outputs)
    await expect(node.pangu.stat(attemptPath(directory, 0, 1))).rejects.toMatchObject({ code: 'ENOENT' });
});
