import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InputFormat } from '../../../../services/datasets/contract.ts';
import { attemptPath, type SideInputs, type TaskInput, type TaskOutput } from '../../../../services/fuxi/contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNodeUnderTest();
  await node.pangu.writeFile('/in/one', 'b 1\na 2\n', { parents: true });
  await node.pangu.writeFile('/names/one.csv', 'id,name\na,Anna\n', { parents: true });
  await node.pangu.writeFile('/names/two.csv', '\ufeffid,name\r\nb,Bo');
  await node.pangu.writeFile('/look.ts', MODULE);
});
afterAll(() => node?.stop());

const MODULE = `
import { readFileSync } from 'node:fs';
const names = new Map(readFileSync('names', 'utf8').trim().split('\\n').map((line) => line.split(',')));
export const look = { map(record, emit) { const [id, count] = String(record).split(' '); emit(count, names.get(id)); } };`;

test.each<[string, EncodedProgram, InputFormat]>([
  [
    'a command',
    { command: ['awk', '-F[, ]', 'NR==FNR { name[$1] = $2; next } { print $2 "\\t" name[$1] }', 'names', '-'] },
    { kind: 'lines' },
  ],
  ['a module', { module: 'pangu://test/look.ts#look' }, { kind: 'lines' }],
  [
    'a query',
    { sql: "select split_part(line, ' ', 2), name from input join names on id = split_part(line, ' ', 1) order by 1" },
    { kind: 'csv' },
  ],
])('%s reads all files of a side input', async (_what, program, format) => {
  const job = await node.job();
  const files = (paths: string[], kind: InputFormat): TaskInput & { kind: 'files' } => ({
    kind: 'files',
    format: kind,
    splits: { files: paths, instances: [paths.map((_, i) => [i, 0, 100])] },
  });
  const sideInputs: SideInputs = { names: files(['/names/one.csv', '/names/two.csv'], format) };
  const output: TaskOutput = { kind: 'files', directory: await job.directory('join') };
  okay(await job.run({ task: 'join', program, input: files(['/in/one'], { kind: 'lines' }), sideInputs, output }));
  expect(String(await node.pangu.readFile(attemptPath(output.directory, 0, 1)))).toBe('1\tBo\n2\tAnna\n');
});
