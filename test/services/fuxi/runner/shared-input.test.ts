import { mkdtemp, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InputFormat } from '../../../../services/datasets/contract.ts';
import { SharedFiles } from '../../../../services/datasets/files/shared-files.ts';
import { versionOf } from '../../../../services/datasets/files-contract.ts';
import { attemptPath } from '../../../../services/fuxi/contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let directory: string;
let node: NodeUnderTest;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-shared-'));
  node = await startNodeUnderTest({ sharedDirectories: [directory] });
});
afterAll(async () => {
  await node?.stop();
  await rm(directory, { recursive: true, force: true });
});

const NAME = 'with "quotes",\nand caf\udce9.txt.gz';

/** Cuts `plain` in two, and gives `NAME` to the second instance. */
async function run(program: EncodedProgram, format: InputFormat, meanwhile = async (): Promise<void> => {}) {
  const names = ['plain', NAME];
  const bytesOfNames = [
    Buffer.from('plain'),
    Buffer.concat([Buffer.from('with "quotes",\nand caf'), Buffer.of(0xe9), Buffer.from('.txt.gz')]),
  ];
  const contents = [Buffer.from('one\ntwo\r\nthree'), gzipSync('four\n')];
  for (const [i, name] of bytesOfNames.entries()) {
    const path = Buffer.concat([Buffer.from(`${directory}/`), name]);
    await writeFile(path, contents[i]!);
    await utimes(path, 1, 1);
  }
  const shared = new SharedFiles([directory]);
  const found = await Promise.all(names.map((name) => shared.stat(`file://${directory}/${name}`)));
  const job = await node.job();
  const splits = await job.splits({
    files: found.map(({ path }) => path),
    versions: found.map(versionOf),
    instances: [
      [[0, 0, 5]],
      [
        [0, 5, contents[0]!.length - 5],
        [1, 0, contents[1]!.length],
      ],
    ],
  });
  await meanwhile();
  const output = { kind: 'files', directory: await job.directory('t') } as const;
  const result = await job.run({ task: 't', program, input: { kind: 'files', splits, format }, output, instances: [0, 1] });
  const text = async (instance: number): Promise<string> => String(await node.pangu.readFile(attemptPath(output.directory, instance, 1)));
  return { result, text };
}

test('files outside Pangu are cut into records and decompressed', async () => {
  const { result, text } = await run({ command: ['cat'] }, { kind: 'lines' });
  expect(okay(result).map(({ recordsIn }) => recordsIn)).toEqual([2, 2]);
  expect([await text(0), await text(1)]).toEqual(['one\ntwo\n', 'three\nfour\n']);
});

test('a file that was changed after planning fails its instance', async () => {
  const change = () => writeFile(join(directory, 'plain'), 'ONE\nTWO\r\nTHREE');
  const { result } = await run({ command: ['cat'] }, { kind: 'lines' }, change);
  expect(failureOf({ results: result.results.slice(0, 1) })).toMatchObject({
    code: 'InputCorrupt',
    message: `file://${directory}/plain was changed after the job had found it; start the job again when nothing writes to it`,
  });
});
