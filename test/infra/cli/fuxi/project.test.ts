import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { list } from 'tar';
import { afterAll, describe, expect, test } from 'vitest';
import type { JsonObject } from '../../../../infra/cli/fuxi/job-values.ts';
import { findLocalEdits } from '../../../../infra/cli/fuxi/local-edits.ts';
import { packPrograms } from '../../../../infra/cli/fuxi/local-programs.ts';
import type { PackedPrograms } from '../../../../infra/cli/fuxi/packing.ts';
import { listProject } from '../../../../infra/cli/fuxi/project/list-project.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { seeds } from '../../../helpers/seeds.ts';
import { type Files, writeFiles } from '../../../services/libraries/tiny-packages.ts';

const root = mkdtempSync(join(tmpdir(), 'feitian-test-project-'));
afterAll(() => rmSync(root, { recursive: true }));

function directoryWith(files: Files): string {
  const directory = mkdtempSync(join(root, 'repository-'));
  writeFiles(directory, files);
  return directory;
}

const MAIN = { main: { run: { python: 'main.py#main' } } };
const pack = (directory: string, tasks: object = MAIN, more: object = {}) =>
  packPrograms({ name: 'x', tasks, ...more }, directory, 'local');
const pathsOf = ({ project }: PackedPrograms) => project?.manifest.files.map(({ path }) => path);

test('a project has the files that Git would add, also in a subdirectory of its repository', () => {
  const PATHS = ['a.py', 'a.log', 'b c.txt', 'lib/a.py', 'lib/a.log', 'lib/out/x', 'out/x', 'out/keep', '飞/[a].log'].map(
    (path) => `app/${path}`,
  );
  const RULES = [
    '*.log',
    '!a.log',
    '/out',
    'out/',
    'out/*',
    '!out/keep',
    'lib/*.py',
    '**/x',
    'b c.txt',
    '# a.py',
    'app/a.py',
    '\\[a\\].log',
    '/a.*',
  ];
  const rules = fc.tuple(
    fc.array(fc.constantFrom(...RULES), { maxLength: 3 }),
    fc.constantFrom('\n', '\r\n'),
    fc.constantFrom('', '\uFEFF'),
  );
  const directory = directoryWith(Object.fromEntries(PATHS.map((path) => [path, ''])));
  execFileSync('git', ['init', '-q', directory]);
  execFileSync('git', ['config', 'core.excludesFile', join(directoryWith({ ignore: 'keep' }), 'ignore')], { cwd: directory });
  fc.assert(
    fc.property(rules, rules, rules, (...all) => {
      const texts = all.map(([lines, end, mark]) => mark + lines.join(end));
      writeFiles(directory, Object.fromEntries(['', 'app/', 'app/lib/'].map((prefix, i) => [`${prefix}.gitignore`, texts[i]!])));
      const cwd = join(directory, 'app');
      const added = String(execFileSync('git', ['ls-files', '-oz', '--exclude-standard'], { cwd }));
      const listed = listProject(cwd, new Set()).files.map(({ path }) => path);
      expect(listed.sort()).toEqual(added.split('\0').filter(Boolean).sort());
    }),
    { numRuns: seeds(200) },
  );
});

test("a project lacks the developer's own files, and `.feitianignore` has the last word", async () => {
  const sent = { '.env.example': '', '.feitianignore': 'docs\n!dist/\n', '.gitignore': 'dist\n*.map', 'dist/a.map': '', 'main.py': '' };
  const own = {
    '.env': '',
    '.git/HEAD': '',
    'docs/a.md': '',
    'env/pyvenv.cfg': '',
    'node_modules/a/a.js': '',
    'src/__pycache__/a.pyc': '',
  };
  const packed = await pack(directoryWith({ ...sent, ...own }), MAIN, { project: '.' });
  expect(pathsOf(packed)).toEqual(Object.keys(sent));
  expect(packed.notes).toEqual([expect.stringMatching(/^not sent, because it may hold passwords: \.env\./)]);
});

test('a file of variables with a name of its own is sent with a warning', async () => {
  const packed = await pack(directoryWith({ 'main.py': '', 'ann.env': '' }), MAIN, { project: '.' });
  expect(pathsOf(packed)).toContain('ann.env');
  expect(packed.notes).toEqual([expect.stringMatching(/^sent, although it may hold passwords: ann\.env\./)]);
});

test('links are followed, except for broken ones and loops', async () => {
  const directory = directoryWith({ 'app/main.py': '', 'shared/lib.py': '' });
  for (const [name, target] of Object.entries({ shared: '../shared', loop: '.', broken: 'nowhere' }))
    symlinkSync(target, join(directory, 'app', name));
  expect(pathsOf(await pack(join(directory, 'app'), MAIN, { project: '.' }))).toEqual(['main.py', 'shared/lib.py']);
});

test('a link brings nothing that would stay behind, and a login in .npmrc is pointed out', async () => {
  const directory = directoryWith({
    '.gitignore': '.env\nprivate',
    '.npmrc': '//host/:_authToken=made-up',
    '.env': '',
    'private/key': '',
    'main.py': '',
  });
  for (const [name, target] of Object.entries({ settings: '.env', keys: 'private', key: 'private/key' }))
    symlinkSync(target, join(directory, name));
  const packed = await pack(directory, MAIN, { project: '.' });
  expect(pathsOf(packed)).toEqual(['.gitignore', '.npmrc', 'main.py']);
  expect(packed.notes).toEqual([expect.stringContaining('passwords: .npmrc'), expect.stringContaining('either: key, keys, settings')]);
});

test('a document without `project` keeps the ignored files that its programs name', async () => {
  const files = {
    'requirements.txt': '',
    '.gitignore': '*.bin\n.env',
    'main.py': "open('model.bin')",
    'model.bin': '',
    'old.bin': '',
    '.env': '',
  };
  expect(pathsOf(await pack(directoryWith(files)))).toEqual(['.gitignore', 'main.py', 'model.bin', 'requirements.txt']);
});

test.each([undefined, '.'])('a locked package has no ignored files, with the project %j', async (project) => {
  const pyproject = '[project]\nname = "a"\nversion = "1"\ndependencies = ["six"]\n[build-system]\nrequires = ["uv_build"]\n';
  const lock =
    'version = 1\n[[package]]\nname = "a"\nsource = { editable = "." }\n[[package]]\nname = "six"\nsource = { registry = "index" }\n';
  const sent = { '.gitignore': 'key.json', 'main.py': '', 'pyproject.toml': pyproject, 'uv.lock': lock };
  const packed = await pack(directoryWith({ ...sent, 'key.json': '' }), MAIN, { project });
  expect([pathsOf(packed), packed.notes]).toEqual([Object.keys(sent), undefined]);
});

test("a command that imports no library gets only the project's Python", async () => {
  const files = { 'pyproject.toml': '[project]\nname = "a"\nrequires-python = ">=3.12"\ndependencies = ["torch"]\n', 'main.py': '' };
  const { document, project } = await pack(directoryWith(files), { a: { run: { command: ['python3', 'main.py'] } } });
  expect([(document as JsonObject).requirements, project!.manifest.implied]).toEqual(['auto', { languages: [], needsInterpreter: true }]);
});

test('past the limit, a named project is refused, and an implied one sends the named files', async () => {
  const directory = directoryWith({ 'requirements.txt': '', 'main.py': '', 'data/dump.bin': '' });
  truncateSync(join(directory, 'data/dump.bin'), 2 ** 30);
  const problem = /largest files are data\/dump\.bin \(1.*\.feitianignore/;
  await expect(pack(directory, MAIN, { project: '.' })).rejects.toThrow(problem);
  expect(await pack(directory)).toMatchObject({ archives: [{ names: ['main.py'] }], notes: [expect.stringMatching(problem)] });
});

test('a package keeps ignored libraries, but no ignored passwords', async () => {
  const directory = directoryWith({ '.gitignore': '.env\nnode_modules', '.env': 'PASSWORD=made-up', 'node_modules/a.js': '' });
  const { archives, notes } = await pack(directory, { a: { run: { command: ['ls'] }, package: '.' } });
  const paths: string[] = [];
  list({ sync: true, onReadEntry: ({ path }) => paths.push(path) }).end(archives[0]!.archive);
  expect(paths).toEqual(['.gitignore', 'node_modules/', 'node_modules/a.js']);
  expect(notes?.join()).toContain('.env');
});

describe('in a repository', () => {
  const files = {
    'pyproject.toml': '',
    '.gitignore': 'build',
    'jobs/a.yaml': '',
    'src/a.py': '',
    'build/a.py': '',
    'sql/a.sql': 'select 1',
  };
  const jobs = () => join(directoryWith(files), 'jobs');

  test.each([
    [{ python: '../src/a.py#f' }, undefined, 'set "project": "..", and write it as src/a.py'],
    [{ command: ['python3', '../src/a.py'] }, undefined, 'set "project": "..", and write it as src/a.py'],
    [{ sql: '../sql/a.sql' }, undefined, 'set "project": "..", and write it as sql/a.sql'],
    [{ sql: 'sql/a.sql' }, undefined, 'to use it, set "project": ".."'],
    [{ python: 'src/b.py#f' }, '..', 'there is no src/b.py in the project'],
    [{ python: 'build/a.py#f' }, '..', 'build/a.py is not sent, because Git ignores it'],
    [{ python: 'src/a.py#f' }, '../nowhere', 'there is no directory'],
  ])('%j with the project %j is refused', (run, project, message) =>
    expect(pack(jobs(), { a: { run } }, { project })).rejects.toThrow(message),
  );

  test('a script further up is pointed out', async () =>
    expect((await pack(jobs(), { a: { run: { python: 'src/a.py#f' } } })).notes?.join()).toContain('set "project": ".."'));
});

test.each([
  ['UTF-8', Buffer.from("select '飞'\n")],
  ['UTF-8 from Windows', Buffer.from("\uFEFFselect '飞'\r\n")],
  ['UTF-16', Buffer.from("\uFEFFselect '飞'\r\n", 'utf16le')],
])('a query and a check can be a file in %s', async (_, content) => {
  const task = { run: { sql: 'my queries/a.sql' }, checks: { sql: ['my queries/a.sql'] } };
  const { document } = await pack(directoryWith({ 'my queries/a.sql': content }), { a: task });
  expect(document).toMatchObject({ tasks: { a: { run: { sql: "select '飞'\n" }, checks: { sql: ["select '飞'\n"] } } } });
});

test('another client has its queries in `files`, and is refused a project', () => {
  const document = { name: 'x', date: '2026-01-31', tasks: { a: { run: { sql: 'a.sql' } } } };
  const files = { 'a.sql': "select '{date}'" };
  expect(parseJob({ ...document, files })).toMatchObject({ job: { tasks: { a: { program: { sql: "select '2026-01-31'" } } } } });
  expect(parseJob(document)).toMatchObject({ problems: [{ path: 'tasks.a.run.sql' }] });
  expect(parseJob({ ...document, files, project: '.' })).toMatchObject({ problems: [{ path: 'project' }] });
});

describe('before a job runs again', () => {
  const tasks = { a: { run: { command: ['python3', 'main.py'] } }, b: { run: { sql: 'b.sql' } } };
  const files = {
    'job.json': JSON.stringify({ name: 'x', tasks }),
    'requirements.txt': 'six',
    'main.py': 'import six',
    'b.sql': 'select 1',
  };
  const compare = (directory: string, document: unknown) =>
    findLocalEdits({ document: document as JsonObject, source: { directory, file: join(directory, 'job.json') } }, 'local');

  test('an edited query file is a change of its programs', async () => {
    const directory = directoryWith(files);
    const { document } = await pack(directory, tasks);
    expect(await compare(directory, document)).toEqual({ isEdited: false, state: 'same' });
    writeFiles(directory, { 'b.sql': 'select 2' });
    const packed = { document: { tasks: { b: { run: { sql: 'select 2' } } } } };
    expect(await compare(directory, document)).toMatchObject({ isEdited: false, state: 'changed', packed });
  });

  test('what a release before 0.3 has sent is unchanged', async () => {
    const directory = directoryWith(files);
    const { document } = await packPrograms({ name: 'x', tasks }, directory, 'local', { asReleased: true });
    expect(await compare(directory, { ...(document as object), requirements: true })).toMatchObject({ state: 'same' });
  });
});
