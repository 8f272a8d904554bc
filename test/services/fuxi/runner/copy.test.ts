import { mkdir, mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { SharedFiles } from '../../../../services/datasets/files/shared-files.ts';
import { versionOf } from '../../../../services/datasets/files-contract.ts';
import { failureOf, type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

let data: string;
let shared: SharedFiles;
let node: NodeUnderTest;
let round = 0;
/** The current test's own directory, in Pangu and outside. */
let own: string;
beforeAll(async () => {
  data = await mkdtemp(join(tmpdir(), 'feitian-test-copy-'));
  shared = new SharedFiles([data]);
  node = await startNodeUnderTest({ sharedDirectories: [data] });
});
beforeEach(() => {
  own = `test-${++round}`;
});
afterAll(async () => {
  await node?.stop();
  await rm(data, { recursive: true, force: true });
});

const NAMES = ['a b.txt', 'deep/"x"\n.txt', 'empty'];
const TEXTS = ['one', 'two\n', ''];

/** Copies all files of a directory, as a job does, from Pangu or from outside. */
async function copy(from: string, to: string, overwrite = false) {
  const files = NAMES.map((name) => `${from}/${name}`);
  const isShared = from.startsWith('file://');
  const found = await Promise.all(files.map((path) => (isShared ? shared : node.pangu).stat(path)));
  const job = await node.job();
  await job.directory('t');
  if (to.startsWith('file://')) await shared.beginCopies(to, job.runId);
  const splits = await job.splits({
    files,
    names: NAMES,
    versions: found.map((file) => (isShared ? versionOf(file) : '')),
    instances: [found.map(({ size }, i) => [i, 0, size])],
  });
  const input = { kind: 'files', splits, format: { kind: 'file' } } as const;
  const result = await job.run({ task: 't', program: { operator: 'copy', to, overwrite }, input });
  if (to.startsWith('file://')) await shared.endCopies(to, job.runId);
  return result;
}

test('files go out of Pangu and back, with their names and times, and equal ones are skipped', async () => {
  for (const [i, name] of NAMES.entries()) await node.pangu.writeFile(`/${own}/in/${name}`, TEXTS[i]!, { parents: true });
  const out = join(data, own);
  expect(okay(await copy(`/${own}/in`, `file://${out}`))[0]).toMatchObject({ recordsIn: 3, recordsOut: 3, bytesIn: 7, bytesOut: 7 });
  expect((await readdir(out, { recursive: true })).sort()).toEqual([...NAMES, 'deep'].sort());
  expect(await Promise.all(NAMES.map((name) => readFile(join(out, name), 'utf8')))).toEqual(TEXTS);
  expect((await shared.stat(`file://${out}/a b.txt`)).modifiedAtMs).toBe((await node.pangu.stat(`/${own}/in/a b.txt`)).modifiedAtMs);

  expect(okay(await copy(`/${own}/in`, `file://${out}`))[0]).toMatchObject({ recordsIn: 3, recordsOut: 0, bytesIn: 7 });
  await rm(join(out, 'a b.txt'));
  expect(okay(await copy(`/${own}/in`, `file://${out}`))[0]).toMatchObject({ recordsOut: 1, bytesOut: 3 });

  expect(okay(await copy(`file://${out}`, `/${own}/back`))[0]).toMatchObject({ recordsOut: 3, bytesOut: 7 });
  expect(await Promise.all(NAMES.map(async (name) => String(await node.pangu.readFile(`/${own}/back/${name}`))))).toEqual(TEXTS);
  expect(okay(await copy(`file://${out}`, `/${own}/back`))[0]).toMatchObject({ recordsIn: 3, recordsOut: 0 });
});

test('another file is replaced only with "overwrite", and an equal one of another time is left', async () => {
  const [from, to] = [join(data, own, 'in'), join(data, own, 'out')];
  for (const directory of [from, to]) {
    await mkdir(join(directory, 'deep'), { recursive: true });
    for (const [i, name] of NAMES.entries()) await writeFile(join(directory, name), TEXTS[i]!);
  }
  await utimes(join(to, 'a b.txt'), 1, 1);
  await writeFile(join(to, NAMES[1]!), 'TWO\n');
  await utimes(join(to, NAMES[1]!), 1, 1);
  expect(failureOf(await copy(`file://${from}`, `file://${to}`))).toMatchObject({
    code: 'OutputExists',
    message: `file://${to}/${NAMES[1]} exists, and is not equal to file://${from}/${NAMES[1]}; set "overwrite": true to replace it`,
  });
  expect(await readFile(join(to, NAMES[1]!), 'utf8')).toBe('TWO\n');
  expect(okay(await copy(`file://${from}`, `file://${to}`, true))[0]).toMatchObject({ recordsOut: 1 });
  expect(await readFile(join(to, NAMES[1]!), 'utf8')).toBe('two\n');
  expect((await stat(join(to, 'a b.txt'))).mtimeMs).toBe(1_000);
});

test('an attempt writes nothing when its job has ended', async () => {
  for (const [i, name] of NAMES.entries()) await node.pangu.writeFile(`/${own}/in/${name}`, TEXTS[i]!, { parents: true });
  const to = `file://${data}/${own}`;
  const job = await node.job();
  await shared.beginCopies(to, job.runId);
  await shared.endCopies(to, job.runId);
  const splits = { files: [`/${own}/in/a b.txt`], names: ['x'], instances: [[[0, 0, 3]]] as [number, number, number][][] };
  const input = { kind: 'files', splits, format: { kind: 'file' } } as const;
  const result = await job.run({ task: 't', program: { operator: 'copy', to, overwrite: true }, input });
  expect(failureOf(result)).toMatchObject({ code: 'StorageFailed' });
  expect(await readdir(join(data, own))).toEqual([]);
});
