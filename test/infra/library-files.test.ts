import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { findLibraryFiles } from '../../infra/cli/fuxi/library-files.ts';
import { packPrograms } from '../../infra/cli/fuxi/local-programs.ts';
import { openProject, planInstalls } from '../../services/libraries/client.ts';
import { type Files, writeFiles } from '../services/libraries/tiny-packages.ts';

const root = mkdtempSync(join(tmpdir(), 'feitian-test-library-files-'));
afterAll(() => rmSync(root, { recursive: true }));

function directoryWith(files: Files): string {
  const directory = mkdtempSync(join(root, 'job-'));
  writeFiles(directory, files);
  return directory;
}

const sent = (files: Files): string[] => findLibraryFiles(directoryWith(files)).files.map(({ path }) => path);
const PROJECT = '[project]\nname = "shop"\ndependencies = [\n  "pandas",\n]\n';

describe('job submit sends', () => {
  test('requirements.txt with local wheels and projects, but no hidden files', () => {
    const needed = {
      'a-1-py3-none-any.whl': '',
      'b-1.tar.gz': '',
      'lib/pyproject.toml': '',
      'lib/src/lib.py': '',
      'requirements.txt':
        './a-1-py3-none-any.whl[fast] ; os_name == "posix"\nb @ file:b-1.tar.gz\n-e ./lib\n-f wheels\n-f /opt\ndata\ng @ https://example.com/g.zip',
      'wheels/c-1-py3-none-any.whl': '',
    };
    expect(sent({ ...needed, 'lib/.env': '', 'wheels/notes.md': '', 'data/big.csv': '', 'pyproject.toml': PROJECT })).toEqual(
      Object.keys(needed),
    );
  });

  test('exactly the files that requirements.txt includes, however they are saved', () => {
    const PATHS = ['requirements.txt', 'a.txt', 'r/b.txt', 'r/c.txt', 'r/s/d.txt', 'e f.txt'];
    const encodings = [
      (text: string) => Buffer.from(text),
      (text: string) => Buffer.from(`\uFEFF${text}`),
      (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
      (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
    ];
    const include = fc.record({
      path: fc.constantFrom(...PATHS),
      option: fc.constantFrom('-r ', '-r', '-c\t', '--requirement=', '--constraint \\\n ', '# -r '),
    });
    const file = fc.record({
      includes: fc.array(include, { maxLength: 3 }),
      encode: fc.constantFrom(...encodings),
      end: fc.constantFrom('\n', '\r\n'),
    });
    fc.assert(
      fc.property(fc.array(file, { minLength: PATHS.length, maxLength: PATHS.length }), (all) => {
        const files = all.map(({ includes, encode, end }, i) => {
          const lines = includes.map(({ path, option }) => `${option}"${posix.relative(posix.dirname(PATHS[i]!), path)}" # why`);
          return [PATHS[i], encode(['six', ...lines].join('\n').replaceAll('\n', end))];
        });
        const reached = new Set(['requirements.txt']);
        for (const from of reached)
          for (const { path, option } of all[PATHS.indexOf(from)]!.includes) if (option[0] !== '#') reached.add(path);
        expect(sent(Object.fromEntries(files))).toEqual([...reached].sort());
      }),
    );
  });

  test('pyproject.toml and package.json with their lock files and local packages', () => {
    const needed = {
      'lib/a.py': '',
      'mine/package.json': '{}',
      'package-lock.json': '{}',
      'package.json': '\uFEFF{ "dependencies": { "mine": "file:mine", "feitian": "file:../feitian" } }',
      'pyproject.toml': PROJECT,
      'uv.lock': 'source = { editable = "." }\nsource = { directory = "lib" }',
    };
    const { files, languages } = findLibraryFiles(directoryWith({ ...needed, 'main.py': '', 'mine/node_modules/a.js': '' }));
    expect([files.map(({ path }) => path), languages]).toEqual([Object.keys(needed), ['python', 'node']]);
  });

  test.each<[string, Files]>([
    [
      'a project that needs only Feitian',
      { 'package.json': '{ "dependencies": { "feitian": "*" }, "devDependencies": { "vitest": "*" } }' },
    ],
    ['a checkout of Feitian', { 'package.json': readFileSync(new URL('../../package.json', import.meta.url)) }],
    ['the settings of tools', { 'pyproject.toml': '[project]\ndependencies = []\n[tool.hatch.envs.test]\ndependencies = ["pytest"]\n' }],
    ['a requirements.txt without requirements', { 'requirements.txt': '# none yet\n' }],
  ])('nothing for %s', (_, files) => {
    expect(findLibraryFiles(directoryWith(files))).toEqual({ files: [], languages: [] });
  });
});

test.each<[Files, string]>([
  [{ 'requirements.txt': '-r ../base.txt' }, "requirements.txt names ../base.txt, which is outside the job's directory"],
  [{ 'requirements.txt': Buffer.from('six\n# Größe', 'latin1') }, 'requirements.txt: line 2 is not UTF-8'],
  [{ 'package.json': '{' }, 'package.json is not JSON'],
  [{ 'package.json': '{ "dependencies": { "a": "workspace:*" } }' }, 'members of a workspace'],
  [{ 'pyproject.toml': `${PROJECT}[tool.uv.sources]\n` }, 'run "uv lock"'],
  [{ 'pyproject.toml': PROJECT, 'pdm.lock': '' }, 'export it as requirements.txt'],
])('job submit refuses %j', (files, message) => {
  expect(() => sent(files)).toThrow(message);
});

test('job submit follows a link out of the directory, and a node does not', () => {
  const directory = directoryWith({});
  symlinkSync(join(directoryWith({ 'shared.txt': 'six' }), 'shared.txt'), join(directory, 'requirements.txt'));
  expect(findLibraryFiles(directory).languages).toEqual(['python']);
  expect(planInstalls(openProject(directory, { isConfined: true }), { files: true })).toEqual([]);
});

test.each([
  [['packages/*'], ['packages/a', 'packages/b']],
  [
    ['./packages/**', '!**/test/**'],
    ['packages/a', 'packages/a/deep', 'packages/b'],
  ],
  [{ packages: ['tool/', 'packages/{b,c}'] }, ['packages/b', 'tool']],
  [['*'], ['tool']],
])('the workspaces %j have the members %j', (workspaces, members) => {
  const all = ['packages/a', 'packages/a/deep', 'packages/a/node_modules/x', 'packages/b', 'packages/b/test/fixture', 'tool'];
  const files = {
    'package.json': JSON.stringify({ workspaces }),
    ...Object.fromEntries(all.map((each) => [`${each}/package.json`, '{}'])),
  };
  expect(sent(files).map(posix.dirname).sort()).toEqual(['.', ...members]);
});

const tasks = { main: { run: { command: ['true'] } } };

test.each<[string, Files]>([
  [
    'npm',
    {
      'package.json': '{ "workspaces": ["*"] }',
      'app/package.json': '{ "name": "app", "dependencies": { "my-core": "^1" } }',
      'core/package.json': '{ "name": "my-core", "dependencies": { "ms": "2" } }',
    },
  ],
  [
    'uv',
    {
      'pyproject.toml': 'tool.uv.workspace.members = ["*"]',
      'app/pyproject.toml': 'project = { name = "app", dependencies = ["My_Core>=1"] }',
      'core/pyproject.toml': 'project = { name = "my-core", dependencies = ["six"] }',
    },
  ],
])('a document in a member of a workspace of %s is told to name the root, and then gets its member', async (_, files) => {
  const directory = directoryWith(files);
  const pack = (member: string, more = {}) => packPrograms({ tasks, requirements: true, ...more }, join(directory, member), 'local');
  await expect(pack('app')).rejects.toThrow(/app needs my-core of the workspace .* set "project": "\.\."/);
  expect((await pack('core')).notes).toEqual([expect.stringContaining('without the lock file')]);
  const { notes, project } = await pack('app', { project: '..' });
  expect([notes, project!.manifest.member]).toEqual([undefined, 'app']);
});

const CONDA_FILES = ['environment.yml', 'environment.yaml', 'conda-lock.yml', 'pixi.toml', 'pixi.lock'];

test.each(CONDA_FILES)('job submit warns of %s, unless the document wants no libraries or has an image', async (name) => {
  const directory = directoryWith({ [name]: '', 'main.py': '' });
  const notesOf = async (more: object) => (await packPrograms({ tasks, ...more }, directory, 'local')).notes;
  for (const more of [{}, { project: '.' }])
    expect(await notesOf(more)).toEqual([expect.stringMatching(`${name} are not installed.*requirements.txt`)]);
  expect(await notesOf({ requirements: false })).toBeUndefined();
  expect(await notesOf({ tasks: { main: { run: { python: 'main.py#main' }, image: 'tools:1' } } })).toBeUndefined();
});

test.each(['bun.lock', 'bun.lockb'])('job submit warns of a %s without its package.json', async (name) => {
  const document = { tasks: { main: { run: { typescript: 'main.ts#main' } } } };
  const files = { [name]: '', 'main.ts': 'import ms from "ms"' };
  const notesOf = async (more: Files) => (await packPrograms(document, directoryWith({ ...files, ...more }), 'local')).notes;
  expect(await notesOf({})).toEqual([expect.stringMatching(`${name} are not installed.*package.json`)]);
  expect(await notesOf({ 'package.json': '{ "dependencies": { "ms": "2" } }' })).toBeUndefined();
});
