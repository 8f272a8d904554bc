import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InputFormat } from '../../../../services/datasets/contract.ts';
import { attemptPath } from '../../../../services/fuxi/contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
});
afterAll(() => node?.stop());

const TEXTS: Record<string, string> = { 'a.txt': 'one\r\ntwo', 'empty.txt': '', 'b.txt': 'three' };

/** Runs a program in one instance that reads all texts. */
async function run(program: EncodedProgram, format: InputFormat, memoryMiB = 256) {
  const job = await node.job();
  const files = Object.keys(TEXTS).map((name) => `/${job.runId}/${name}`);
  await Promise.all(Object.values(TEXTS).map((text, i) => node.pangu.writeFile(files[i]!, text, { parents: true })));
  const splits = await job.splits({ files, instances: [Object.values(TEXTS).map((text, i) => [i, 0, text.length])] });
  const output = { kind: 'files', directory: await job.directory('t') } as const;
  const result = await job.run({ task: 't', program, memoryMiB, input: { kind: 'files', splits, format }, output });
  const text = async (): Promise<string> => String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)));
  return { result, text, directory: `/${job.runId}` };
}

test('a command is called for each whole file, with its name and path', async () => {
  const script = 'printf "%s %s " "$FEITIAN_INPUT_NAME" "$FEITIAN_INPUT_PATH"; od -An -c | tr -d " \\n"; echo';
  const { result, text, directory } = await run({ command: ['sh', '-c', script] }, { kind: 'file' });
  expect(okay(result)[0]).toMatchObject({ recordsIn: 3, bytesIn: 13 });
  expect(await text()).toBe(
    [`a.txt ${directory}/a.txt one\\r\\ntwo`, `empty.txt ${directory}/empty.txt `, `b.txt ${directory}/b.txt three`, ''].join('\n'),
  );
});

test('a command need not read its file', async () => {
  const { text } = await run({ command: ['sh', '-c', 'echo "$FEITIAN_INPUT_NAME"'] }, { kind: 'file' });
  expect(await text()).toBe('a.txt\nempty.txt\nb.txt\n');
});

test('a module gets each whole file as a record', async () => {
  const job = await node.job();
  const source = 'export const sizes = { map: (record, emit, { input }) => emit(input.split("/").at(-1), record.bytes().length) };';
  await node.pangu.writeFile(`/${job.runId}/sizes.js`, source, { parents: true });
  const { result, text } = await run({ module: `pangu://${node.cluster.pangu.cluster}/${job.runId}/sizes.js#sizes` }, { kind: 'file' });
  expect(okay(result)[0]).toMatchObject({ recordsIn: 3, bytesIn: 13 });
  expect(await text()).toBe('a.txt\t8\nempty.txt\t0\nb.txt\t5\n');
});

test('SQL runs in a container', async () => {
  const { result, text } = await run({ sql: 'select upper(line) from input order by line' }, { kind: 'lines' });
  expect(okay(result)[0]).toMatchObject({ recordsIn: 3, recordsOut: 3 });
  expect(await text()).toBe('ONE\nTHREE\nTWO\n');
  const { result: failed } = await run({ sql: 'select lin from input' }, { kind: 'lines' });
  expect(failureOf(failed)).toMatchObject({ code: 'InvalidJob', message: expect.stringContaining('"lin" not found') });
});
