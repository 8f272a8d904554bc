import { execSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { describeProblem } from '../../../../services/base/problems.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import type { Task } from '../../../../services/fuxi/core/document/job.ts';
import { definitionOf } from '../../../../services/fuxi/core/reuse/task-definition.ts';
import { prepareFixedPaths } from '../../../../services/fuxi/files/fixed-inputs.ts';
import { FixedOutput } from '../../../../services/fuxi/files/fixed-output.ts';
import type { At } from '../../../../services/fuxi/files-contract.ts';
import { lacks } from '../../../helpers/requirements.ts';

type Files = Record<string, string>;

const root = mkdtempSync(join(tmpdir(), 'feitian-test-at-'));
afterAll(() => rmSync(root, { recursive: true }));

function write(directory: string, files: Files): string {
  mkdirSync(directory, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
    utimesSync(join(directory, name), 1, 1);
  }
  return directory;
}

function taskOf(fields: object): Task {
  const parsed = parseJob({ name: 'job', tasks: { t: { run: { command: ['true'] }, ...fields } } });
  if (!parsed.ok) throw new Error(parsed.problems.map(describeProblem).join('\n'));
  return parsed.job.tasks.t!;
}

const reads = (at: At, files = '/in') => ({ inputs: { given: { files, at } } });
const writes = (at: At) => ({ output: { files: '/out', at } });

/** @returns the output. The text of an unwritten file ends with a question mark. */
async function run(script: string, fields: object, project: Files = {}, input: Files = {}): Promise<Files> {
  const [container, fixedPaths] = [mkdtempSync(`${root}/`), taskOf(fields).fixedPaths!];
  const workDirectory = write(join(container, 'work'), project);
  write(join(container, 'task/inputs/given'), input);
  symlinkSync(write(join(container, 'libraries'), {}), join(workDirectory, 'node_modules'));
  await prepareFixedPaths(fixedPaths, { workDirectory });
  const output = new FixedOutput(fixedPaths, workDirectory);
  execSync(script, { cwd: workDirectory });
  return Object.fromEntries(output.files().map(({ name, path, isUnwritten }) => [name, `${readFileSync(path)}${isUnwritten ? '?' : ''}`]));
}

test('a generated script gives the files of a direct run, and exactly the old ones are marked', async () => {
  const names = ['a', 'b', 'sub/c'];
  const steps = names.flatMap((name) => [`cat in/${name} > out/${name}`, `rm out/${name}`, `chmod +x out/${name}`, `mv in/a out/${name}`]);
  const scripts = fc.array(fc.constantFrom(...steps, 'rm -r out', 'mkdir -p out/sub', 'ls in > out/list', 'printf + >> in/a'));
  const filesOf = (prefix: string, some: string[], text: string): Files => Object.fromEntries(some.map((name) => [prefix + name, text]));
  const property = fc.asyncProperty(scripts, fc.subarray(names), fc.subarray(names), async (lines, old, given) => {
    const script = ['exec 2> /dev/null', ...lines, 'mkdir -p out'].join('\n');
    const cwd = write(mkdtempSync(`${root}/`), filesOf('out/', old, 'old'));
    write(join(cwd, 'in'), filesOf('', given, 'new'));
    execSync(script, { cwd });
    const direct = readdirSync(join(cwd, 'out'), { recursive: true, encoding: 'utf8' })
      .filter((name) => statSync(join(cwd, 'out', name)).isFile())
      .map((name) => [name, readFileSync(join(cwd, 'out', name), 'utf8').replace('old', 'old?')]);
    const project = { ...filesOf('out/', old, 'old'), ...filesOf('in/', old, 'old') };
    expect(await run(script, { ...reads('in'), ...writes('out') }, project, filesOf('', given, 'new'))).toEqual(Object.fromEntries(direct));
  });
  await fc.assert(property, { numRuns: 25 });
});

test.each([
  ['/in/m.pkl', 'data/model', 'data/model'],
  ['/in', './data/m.pkl', 'data/m.pkl'],
  ['/in', 'data', 'data/m.pkl'],
  ['/in/m.pkl', 'data/', 'data/m.pkl'],
])('the only file of %s, at %s, is %s', async (files, at, path) => {
  expect(await run(`cp ${path} out/copy`, { ...reads(at, files), ...writes('out/copy') }, {}, { 'm.pkl': 'x' })).toEqual({ copy: 'x' });
});

test('lists keep the paths of their files', async () => {
  const fields = { ...reads(['model', 'data/x']), ...writes(['score', 'eval/']) };
  const input = { model: 'm', 'data/x/1': '1', 'data/y/2': '2' };
  expect(await run('cp model score; cat data/*/* > eval/all', fields, { 'data/z/3': '3' }, input)).toEqual({
    score: 'm',
    'eval/all': '13',
  });
});

test('an input inside the output is left out, unless it is the output itself', async () => {
  const input = { a: 'a', b: 'b' };
  expect(await run('cp data/raw/a data', { ...reads('data/raw'), ...writes('data') }, { 'data/.gitkeep': '' }, input)).toEqual({ a: 'a' });
  expect(await run('printf + >> data/a', { ...reads('data'), ...writes('data') }, {}, input)).toEqual({ a: 'a+', b: 'b?' });
});

test.skipIf(lacks('make'))('Make rebuilds what depends on an input, and its other targets are published too', async () => {
  const project = { Makefile: 'out/%: %\n\tcp $< $@\n', a: 'old', 'out/a': 'old', b: 'b', 'out/b': 'b' };
  expect(await run('make out/a out/b', { ...reads('a'), ...writes('out') }, project, { a: 'new' })).toEqual({ a: 'new', b: 'b?' });
});

test.each<[string, string, object]>([
  ['has not written b', 'touch a', writes(['a', 'b'])],
  ['links are not followed', 'rmdir out; ln -s data out', writes('out/x')],
  ['but it is a link', 'true', reads('node_modules/a')],
  ['set "at" to data/a', 'true', reads('data', '/in/a')],
  ['has no b', 'true', reads(['b'])],
])('an attempt fails with "%s"', async (message, script, fields) => {
  await expect(run(script, fields, { 'data/x': '' }, { a: '' })).rejects.toThrow(message);
});

test.each<[object, string]>([
  ...['/data', '../data', 'a/../..', '.', './', '~/data'].map((at): [object, string] => [reads(at), 'inside the project']),
  [writes('models/*.pkl'), 'wildcards'],
  [writes(['a/b', 'a']), 'overlaps with a/b'],
  [{ inputs: { a: { files: '/a', at: 'data/' }, b: { files: '/b', at: 'data/b' } } }, 'overlaps with data'],
  [{ output: { path: '/out', at: 'a' } }, 'needs "files"'],
  [{ input: { files: '/in', at: 'a' } }, 'among "inputs"'],
  [{ input: { path: '/in', format: 'file' }, ...writes('a') }, 'would overwrite each other'],
])('%j is refused', (fields, message) => {
  expect(() => taskOf(fields)).toThrow(message);
});

test('another path makes a task run again', () => {
  for (const field of [reads, writes]) expect(definitionOf(taskOf(field('a')), false)).not.toEqual(definitionOf(taskOf(field('b')), false));
});
