/** Takes a checkout through the real packing, hashes and node's copy, and compares with the build tool in the checkout. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { notesOnTimes } from '../../../../activities/fuxi/record/explain-files.ts';
import { jobPrograms, withUsedFiles } from '../../../../activities/fuxi/record/observe-program.ts';
import { packPrograms } from '../../../../infra/cli/fuxi/local-programs.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { compareRecord } from '../../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../../services/fuxi/core/record/dependency.ts';
import { restoreLinks } from '../../../../services/fuxi/files/project-links.ts';
import { contentPath } from '../../../../services/fuxi/project-contract.ts';
import { InitialFiles } from '../../../../services/fuxi/runner/isolation/initial-files.ts';
import { FileReads, probeAccessTimes } from '../../../../services/fuxi/tubo/file-reads.ts';
import { Packages } from '../../../../services/fuxi/tubo/packages.ts';
import type { PanguClient } from '../../../../services/pangu/contract.ts';
import { commitAll, git } from '../../../helpers/git.ts';
import { lacks } from '../../../helpers/requirements.ts';
import { seeds } from '../../../helpers/seeds.ts';
import { type Files, writeFiles } from '../../../services/libraries/tiny-packages.ts';

const root = mkdtempSync(join(tmpdir(), 'feitian-test-order-'));
afterAll(() => rmSync(root, { recursive: true }));

const stored = new Map<string, Buffer>();
const pangu = {
  stat: async (path: string) => ({ path, type: 'file', size: stored.get(path)!.length }),
  readFile: async (path: string) => stored.get(path),
  createReadStream: (path: string) => Readable.from([stored.get(path)]),
} as unknown as PanguClient;
const packages = new Packages(join(root, 'cache'), pangu);
const accessTimes = await probeAccessTimes(root);

function directoryWith(files: Files = {}): string {
  const directory = mkdtempSync(join(root, 'tree-'));
  writeFiles(directory, files);
  return directory;
}

const shell = (cwd: string, script: string): string => execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8', stdio: 'pipe' });
const setTime = (directory: string, path: string, ms: number): void => utimesSync(join(directory, path), 1.7e9, 1.7e9 + ms / 1_000);

function cloneOf(directory: string): string {
  const clone = directoryWith();
  git(clone, 'clone', directory, '.');
  return clone;
}

/** @returns a function that submits a checkout */
function jobOf(script: string, kind = 'project') {
  const kept: { versions: Versions; output: string }[] = [];
  const task = { run: { command: ['sh', '-ec', script] }, ...(kind === 'package' && { package: '.' }) };
  const written = { name: 'build', tasks: { task }, ...(kind === 'project' && { project: '.' }) };
  return async (directory: string): Promise<{ output: string; isSkipped: boolean }> => {
    const { document, project, archives } = await packPrograms(written, directory, 'local');
    for (const { path, archive } of archives) stored.set(path, archive);
    if (project) stored.set(project.path, Buffer.from(JSON.stringify(project.manifest)));
    for (const file of project?.manifest.files ?? [])
      stored.set(contentPath(project!.path, file), readFileSync(join(directory, file.path)));
    const parsed = parseJob(document);
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
    const programs = (await jobPrograms(pangu, parsed.job)).task!;
    const same = kept.findLast(({ versions }) => compareRecord('skip', versions, programs).length === 0);
    if (same) return { output: same.output, isSkipped: true, ...notesOnTimes(parsed.job.tasks.task!, same.versions, programs) };
    const work = directoryWith();
    await (project ? packages.copyProject(project.path, work) : packages.unpack(archives[0]!.path, work));
    const reads = new FileReads(work, accessTimes);
    restoreLinks(work, project?.manifest.files.flatMap(({ link }) => link ?? []) ?? [], []);
    const output = shell(work, script);
    kept.push({
      output,
      versions: await withUsedFiles(pangu, { programs: project?.path }, programs.versions, reads.usedBy({ kind: 'command', ...task.run })),
    });
    return { output, isSkipped: false };
  };
}

describe('symbolic links', () => {
  const LIST = 'find . -type l | sort';

  test('are as in the checkout, and a task runs again for an edited or another target', async () => {
    const directory = directoryWith({ 'a/x.py': '1', 'b/x.py': '1', 'other.py': '1' });
    const script = `${LIST}; readlink bin/run lib; cat bin/run lib/x.py; find bin -newer other.py -type d`;
    const submit = jobOf(script);
    const create = 'mkdir bin; ln -s ../a/x.py bin/run; ln -s a lib; ln -s other.py unread.py; touch -t 200001010000 bin';
    const reader = jobOf('cat bin/run; readlink lib');
    for (const change of [create, 'printf 2 | tee a/x.py b/x.py', 'ln -sf ../b/x.py bin/run', 'ln -sfn b lib']) {
      shell(directory, change);
      expect((await submit(directory)).output).toBe(shell(directory, script));
      expect((await reader(directory)).isSkipped).toBe(false);
    }
    shell(directory, 'printf 2 > other.py');
    expect((await reader(directory)).isSkipped).toBe(accessTimes === 'reads and copies');
  });

  test('are copies if their targets are not sent', async () => {
    const directory = directoryWith({ 'app/.feitianignore': '/a/y\n!/lib/', 'app/a/x': '1', 'app/a/y': '2', z: '3' });
    shell(directory, 'ln -s a app/lib; ln -s ../z app/z');
    expect((await jobOf(`${LIST}; cat lib/* z`)(join(directory, 'app'))).output).toBe('123');
  });

  test('are copies where the document has `files` or `at`', () => {
    const work = directoryWith({ a: '', 'in/x': '', 'out/x': '', inline: '', free: '' });
    const links = ['in', 'out/x', 'inline', 'free'].map((path) => ({ path, target: 'a' }));
    restoreLinks(work, links, ['./inline'], { inputs: { x: { at: 'in/y' } }, output: 'out/' });
    expect(shell(work, LIST)).toBe('./free\n');
  });

  test('of a hand-made manifest neither write nor lead outside', () => {
    const directory = directoryWith({ 'work/a/b/c/x': '', 'work/d/x': '', 'work/e': '', secret: '' });
    shell(directory, 'ln -s .. work/up');
    const pairs = { 'a/b/c': 'd', 'a/b/c/x': 'e', 'up/secret': 'e', e: 'up/secret', d: 'd/x' };
    restoreLinks(
      join(directory, 'work'),
      Object.entries(pairs).map(([path, target]) => ({ path, target })),
      [],
    );
    expect(shell(directory, LIST)).toBe('./work/a/b/c\n./work/up\n');
  });
});

const BUILT = { Makefile: 'out/result: data\n\tcat data > $@\n', 'README.md': '1', data: 'new', 'out/result': 'old' };
const BUILD = 'make -s; cat out/result';

describe.skipIf(lacks('make')).each(['project', 'package'])('Make in a %s', (kind) => {
  test('decides as in the checkout after any edits and touches', async () => {
    const paths = ['z.py', 'in/a', 'in', 'b', 'out', 'out/c'];
    const perPath = <T>(each: fc.Arbitrary<T>) => fc.array(each, { minLength: paths.length, maxLength: paths.length });
    const change = fc.record({ path: fc.constantFrom(...paths), ms: fc.nat(5), isEdit: fc.boolean() });
    await fc.assert(
      fc.asyncProperty(
        perPath(fc.subarray(paths)),
        perPath(fc.nat(5)),
        fc.array(change, { minLength: 4, maxLength: 4 }),
        async (needs, times, changes) => {
          const rules = paths.map(
            (path, i) => `${path}: ${needs[i]!.filter((each) => paths.indexOf(each) < i).join(' ')}\n\techo $@ from $?\n`,
          );
          const files = { 'z.py': '-', 'in/a': '-', b: '-', 'out/c': '-' };
          const directory = directoryWith({ ...files, Makefile: rules.join(''), 'run.sh': `make -s ${paths.join(' ')}; cat out/c` });
          for (const [i, path] of paths.entries()) setTime(directory, path, times[i]!);
          const submit = jobOf('sh run.sh', kind);
          for (const { path, ms, isEdit } of changes) {
            if (isEdit && path in files) writeFiles(directory, { [path]: `${ms}` });
            setTime(directory, path, ms);
            expect((await submit(directory)).output).toBe(shell(directory, 'sh run.sh'));
          }
          expect((await submit(directory)).isSkipped).toBe(true);
        },
      ),
      { numRuns: seeds(16) },
    );
  });

  test('is skipped in a fresh clone, but not after a touch or another commit', async () => {
    const [directory, submit, document] = [commitAll(directoryWith(BUILT)), jobOf(BUILD, kind), { 'job.yaml': 'tasks: {}' }];
    setTime(directory, 'data', 0);
    const submitWithDocument = (checkout: string) => {
      writeFiles(checkout, document);
      return submit(checkout);
    };
    expect(await submitWithDocument(directory)).toEqual({ output: 'old', isSkipped: false });
    const clone = cloneOf(directory);
    expect(await submitWithDocument(clone)).toMatchObject({
      output: 'old',
      isSkipped: true,
      warnings: [expect.stringContaining('--fresh')],
    });
    utimesSync(join(clone, 'data'), new Date(), new Date());
    expect(await submit(clone)).toEqual({ output: 'new', isSkipped: false });
    writeFiles(directory, { data: 'NEW' });
    expect((await submit(cloneOf(commitAll(directory)))).isSkipped).toBe(false);
  });
});

test('a command that compares times itself runs again after a touch', async () => {
  const [directory, submit] = [directoryWith({ a: '', b: '' }), jobOf('[ a -nt b ] && printf a || printf b')];
  setTime(directory, 'a', 1);
  expect((await submit(directory)).output).toBe('b');
  setTime(directory, 'b', 0);
  expect((await submit(directory)).output).toBe('a');
});

test('a task that has not read the Makefile ignores the times, and says so', async () => {
  const [directory, submit] = [directoryWith(BUILT), jobOf('cat data')];
  await submit(directory);
  writeFiles(directory, { 'README.md': '2' });
  setTime(directory, 'data', 0);
  const skipped = { isSkipped: true, notes: [expect.stringContaining('modification times')] };
  expect(await submit(directory)).toMatchObject(accessTimes === 'reads and copies' ? skipped : { isSkipped: false });
});

test("a command finds nothing of an earlier instance's results", () => {
  const work = directoryWith(BUILT);
  setTime(work, 'out', 0);
  const initial = new InitialFiles(work);
  shell(work, 'touch out/new; mkdir out/__pycache__');
  expect(initial.restore('command', [])).toBe(true);
  expect(shell(work, '[ out -ot data ]; LC_ALL=C ls out')).toBe('__pycache__\nresult\n');
  shell(work, 'echo other > out/result');
  expect(initial.restore('command', [])).toBe(false);
});

test.skipIf(lacks('snakemake'))(
  'Snakemake notices a changed parameter, and its records keep no clone from being skipped',
  { timeout: 300_000 },
  async () => {
    const rule = (word: string) => `rule a:\n  input: "data"\n  output: "out"\n  params: "${word}"\n  shell: "printf {params} > out"\n`;
    const script = 'snakemake -c1 >&2; cat out';
    const [directory, submit] = [commitAll(directoryWith({ Snakefile: rule('old'), data: '', '.gitignore': '.snakemake' })), jobOf(script)];
    shell(directory, script);
    writeFiles(directory, { Snakefile: rule('new') });
    git(directory, 'add', '.');
    git(directory, 'commit', '-m', 'a stale output');
    expect((await submit(directory)).output).toBe('new');
    expect(await submit(cloneOf(directory))).toMatchObject({ output: 'new', isSkipped: true });
    expect(shell(directory, script)).toBe('new');
  },
);
