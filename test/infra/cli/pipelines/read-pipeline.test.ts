import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Pipeline, readPipeline } from '../../../../infra/cli/pipelines/read-pipeline.ts';
import type { ClusterInfo } from '../../../../infra/directory/cluster-file.ts';

async function read(files: Record<string, string>): Promise<Pipeline> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
  return readPipeline(join(directory, 'main.ts'), { name: 'local', admin: { keyFile: '' } } as ClusterInfo).finally(() =>
    rm(directory, { recursive: true }),
  );
}

const PROJECT = {
  'main.ts': "export { dailySales } from './steps.ts'; // .env",
  'steps.ts': "import { python } from 'feitian/pipeline'; export const dailySales = async () => await python('score.py#score');",
  'score.py': 'import model',
  'model.py': '',
  'unused.py': '',
  '.env': '',
};

test('without a project, the version follows from the code and the programs that it mentions', async () => {
  const { name, version, programs } = await read(PROJECT);
  expect([name, programs.archives[0]!.names]).toEqual(['daily-sales', ['model.py', 'score.py']]);
  expect((await read({ ...PROJECT, 'unused.py': '1' })).version).toBe(version);
  expect((await read({ ...PROJECT, 'model.py': '1' })).version).not.toBe(version);
});

test('a project is sent whole, and an edit of its other files keeps the version of the code', async () => {
  const files = { ...PROJECT, 'requirements.txt': 'pandas\n' };
  const [before, after] = [await read(files), await read({ ...files, 'unused.py': '1' })];
  const { files: sent, implied } = before.programs.project!.manifest;
  expect(sent.map(({ path }) => path)).toEqual(['main.ts', 'model.py', 'requirements.txt', 'score.py', 'steps.ts', 'unused.py']);
  expect(implied).toEqual({ languages: ['python'] });
  expect(after.version).not.toBe(before.version);
  expect(after.documentFor('queue').pipeline).toEqual({ ...(before.documentFor('queue').pipeline as object), version: after.version });
});

test.each([
  ["import './io.ts';\nimport '@temporalio/client';", /io\.ts:2: a workflow can't import node:fs.*\n.*main\.ts:2: .* @temporalio\/client/],
  ['export const a = process.env.A;', /top level/],
  ['export default async () => {};', /exports no workflow by name/],
  ['export const a = () => {}, b = () => {};', /exports a, b; choose one/],
  ['export const a = () => {}, config = { tasks: {} };', /can't have "tasks"/],
  ['export const a = () => {}, config = { name: "it\'s" };', /no name of a pipeline/],
])('%j is refused', async (code, message) => {
  await expect(read({ 'main.ts': code, 'io.ts': "\nimport 'node:fs';" })).rejects.toThrow(message);
});
