import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { extract } from 'tar';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { jobJsonSchema } from '../../infra/cli/fuxi/job-schema.ts';
import { packPrograms } from '../../infra/cli/fuxi/local-programs.ts';
import { walk } from '../../services/dayu/package/walk.ts';
import { jobSchema } from '../../services/fuxi/core/document/document-schema.ts';

test('the schema for editors has all fields, and allows what is completed before a job is sent', () => {
  const schema = jobJsonSchema() as { properties: Record<string, object>; required: string[] };
  expect(Object.keys(schema.properties)).toEqual(['$schema', ...Object.keys(jobSchema.shape)]);
  expect(schema).toMatchObject({
    required: ['name'],
    anyOf: [{ required: ['tasks'] }, { required: ['models'] }],
    additionalProperties: false,
    properties: {
      tasks: {
        additionalProperties: {
          properties: { package: { type: 'string' }, instances: { anyOf: [{ const: 'auto' }, { minimum: 1, maximum: 100_000 }] } },
        },
      },
    },
  });
  expect(JSON.stringify(schema)).not.toMatch(/"pattern":"[^"]*pangu:/);
});

describe('programs beside a job document', () => {
  let directory: string;
  beforeEach(async () => void (directory = await mkdtemp(join(tmpdir(), 'feitian-test-programs-'))));
  afterEach(() => rm(directory, { recursive: true }));

  const write = async (files: Record<string, string>): Promise<void> => {
    for (const [name, content] of Object.entries(files)) {
      await mkdir(dirname(join(directory, name)), { recursive: true });
      await writeFile(join(directory, name), content);
    }
  };
  const pack = (tasks: Record<string, unknown>, more = {}) => packPrograms({ name: 'x', tasks, ...more }, directory, 'local');

  test.each([
    [{ python: 'plain.py#f' }, ['requirements.txt'], undefined],
    [{ command: ['python3', 'plain.py'] }, [], undefined],
    [{ command: ['python3', 'frames.py'] }, ['requirements.txt'], 'auto'],
    [{ command: ['python3', '-c', 'import os, pandas'] }, ['requirements.txt'], 'auto'],
    [{ command: ['python3', '-m', 'dbt'] }, ['requirements.txt'], 'auto'],
    [{ module: 'plain.ts#map' }, [], undefined],
    [{ module: 'pads.ts#map' }, ['package.json'], 'auto'],
    [{ typescript: 'pads.ts#f' }, ['package.json'], undefined],
  ])('%j gets the requirement files %j', async (run, expected, requirements) => {
    await write({
      'requirements.txt': 'pandas\n',
      'package.json': '{ "dependencies": { "left-pad": "1" } }',
      'plain.py': 'import sys, os.path as p\nfrom lib.text import words\nfrom . import other\nfrom __future__ import annotations\n',
      'lib/text.py': 'import re\n',
      'frames.py': 'def f():\n    from pandas.io import json\n',
      'plain.ts': "import type { X } from 'types';\nimport { job } from 'feitian/sdk';\nimport fs from 'fs';\n",
      'pads.ts': "import {\n  pad,\n} from 'left-pad';\n",
    });
    const { archives, document } = await packPrograms({ name: 'x', tasks: { a: { run } } }, directory, 'local', { source: 'stdin' });
    expect(archives.flatMap(({ names }) => names).filter((name) => /\.(txt|json)$/.test(name))).toEqual(expected);
    const languages = expected.map((name) => (name === 'package.json' ? 'node' : 'python'));
    expect((await pack({ a: { run } })).project?.manifest.implied).toEqual({ languages });
    expect((document as { requirements?: string }).requirements).toBe(requirements);
  });

  const namesSent = async (...command: string[]): Promise<string[]> =>
    (await pack({ map: { run: { command } } })).archives.flatMap(({ names }) => names);

  test.each([
    ['an argument', ['python3', 'map.py'], ['map.py']],
    ['a word of a shell line', ['sh', '-c', 'python3 map.py|sort > "out.txt"'], ['map.py']],
    ['the value of an option', ['python3', 'map.py', '--stop-words=stop words.txt', 'stop words.txt'], ['map.py', 'stop words.txt']],
    ['a program in a folder', ['./bin/run.sh'], ['bin/run.sh', 'lib.sh']],
    ['a Python module', ['python3', '-m', 'count'], ['count/__init__.py']],
    ['nothing of the user', ['sort', '-u'], []],
    ['a path outside', ['cat', '../map.py', '/etc/hostname', '..'], []],
  ])('a command names %s', async (_what, command, sent) => {
    await write({
      'map.py': 'print(1)',
      'stop words.txt': 'the',
      'bin/run.sh': '. ./lib.sh',
      'lib.sh': '',
      'count/__init__.py': '',
      sort: 'a file with the name of a program',
      'not-named.txt': '',
    });
    expect(await namesSent(...command)).toEqual(sent);
  });

  test('what the files import goes with them', async () => {
    await write({
      'main.py': 'import sys\nfrom lib.text import words\nimport rules, missing\n',
      'lib/__init__.py': '',
      'lib/text.py': 'import letters',
      'rules.py': "open('rules.txt')",
      'rules.txt': 'main.py',
      'rate.pl': 'use strict; use LogLine;',
      'LogLine.pm': '1;',
      'main.ts': "import { a } from './src/a.js';\nexport const map = {};\nimport type { B } from './src/b';\n",
      'src/a.ts': "export * from '../c.ts';",
      'src/b.ts': '',
      'c.ts': '',
      'map.py': 'a name that main.ts uses for something else',
    });
    expect(await namesSent('python3', 'main.py')).toEqual(['lib/__init__.py', 'lib/text.py', 'main.py', 'rules.py', 'rules.txt']);
    expect(await namesSent('perl', 'rate.pl')).toEqual(['LogLine.pm', 'rate.pl']);
    const { archives, document } = await pack({ map: { run: { module: 'main.ts#map' } }, reduce: { run: { module: 'main.ts#reduce' } } });
    expect(archives.map(({ names }) => names)).toEqual([['c.ts', 'main.ts', 'src/a.ts', 'src/b.ts']]);
    expect(document).toMatchObject({ programs: archives[0]!.path });
  });

  test.each([
    ['taxes.py', 'from shop import (\n  rates,\n)', ['shop/rates.py', 'taxes.py']],
    ['etl/jobs/load.py', 'from .. import VAT', ['etl/__init__.py', 'etl/jobs/load.py', 'etl/vat.py']],
  ])('%s with %j gets the modules of that package', async (name, text, sent) => {
    await write({ 'shop/rates.py': '', 'etl/__init__.py': '', 'etl/vat.py': '', 'other.py': '', [name]: text });
    expect(await namesSent('python3', name)).toEqual(sent);
  });

  const RULES = ['rules/a.txt', 'rules/b.txt'];
  const ALL_RULES = [...RULES, 'rules/old/c.csv'];
  test.each([
    ['p.py', "glob.glob('rules/*.txt')", RULES],
    ['p.py', "glob.glob(f'{here}/rules/[a-b].{txt,md}')", RULES],
    ['p.py', "glob.glob('**/*.csv', recursive=True)", ['rules/old/c.csv']],
    ['p.py', "for name in os.listdir(os.path.join(here, 'rules')):", ALL_RULES],
    ['p.py', "open(f'stop-{language}.txt')", ['stop-de.txt']],
    ['p.py', "Path('plugins').glob('*.md')", ['plugins/one.py', 'stop-de.txt']],
    ['p.mjs', `readFileSync(\`rules/\${name}.txt\`); readdirSync('./plugins/')`, ['plugins/one.py', ...RULES, 'stop-de.txt']],
    ['p.sh', 'cat "$(dirname "$0")"/rules/*.txt', RULES],
    ['p.sh', 'find rules -type f', ALL_RULES],
    ['p.sh', "find . -name '*.csv'", ['rules/old/c.csv']],
    ['p.py', "Path(__file__).parent.rglob('*.csv')", ['rules/old/c.csv']],
    ['p.py', "def f(*t, rules): return rules*t + open(f'{t}.txt') + '*' + '.*v' + '.feitian' + '../*.txt'", []],
    ['p.sh', 'mkdir rules\ncd rules', []],
  ])('%s with %s gets the files that it could find', async (name, text, sent) => {
    const files = [...ALL_RULES, 'rules/.secret', 'stop-de.txt', '.env', '.feitian/key', 'plugins/__pycache__/one.pyc'];
    await write({ ...Object.fromEntries(files.map((file) => [file, ''])), 'plugins/one.py': "open('stop-de.txt')", [name]: text });
    expect(await namesSent(`./${name}`)).toEqual([name, ...sent]);
  });

  test('a command or a query can have a pattern, but a column or a side input is no directory', async () => {
    await write({ 'rules/a.txt': '', 'names/a.csv': '', 'input.log': '' });
    expect(await namesSent('sh', '-c', 'cat rules/*')).toEqual(['rules/a.txt']);
    const { archives } = await pack({ map: { run: { sql: "select rules, input.* from input join 'names/*.csv' using (id)" } } });
    expect(archives).toMatchObject([{ names: ['names/a.csv'] }]);
    const pipes = [{ destination: { accessPoint: 'map:names' } }];
    expect(await pack({ map: { run: { command: ['grep', '-f', 'names'] } } }, { pipes })).toMatchObject({ archives: [] });
  });

  test('there is a warning for files that a program could find, and that are not sent', async () => {
    await write({ 'map.py': "os.listdir('.'), os.listdir('dump')", 'dump/a': '', 'dump/b': 'x'.repeat(16 * 2 ** 20 + 1) });
    expect(await pack({ map: { run: { command: ['python3', 'map.py'] } } })).toMatchObject({
      archives: [{ names: ['map.py'] }],
      warnings: [
        'not sent, because it has more than 500 files or 16 MiB: dump',
        'map.py lists its own directory, but only the files that it names are sent',
      ],
    });
  });

  test.each([
    ['Path(__file__).parent.iterdir()', 'lists its own directory'],
    ["open(f'{language}.words')", 'computes names such as *.words'],
  ])('there is a warning for %s', async (text, warning) => {
    await write({ 'map.py': text, 'de.words': '' });
    expect((await pack({ map: { run: { command: ['python3', 'map.py'] } } })).warnings).toEqual([expect.stringContaining(warning)]);
  });

  test('a package can be a local directory; the files of a cluster stay out of it', async () => {
    await write({ 'count/map.sh': 'wc', 'count/.feitian/keys/admin.json': 'secret', 'count/data/a.txt': 'a' });
    await chmod(join(directory, 'count/map.sh'), 0o755);
    const { archives, document } = await pack({ map: { run: { command: ['./map.sh'] }, package: 'count' } });
    expect(document).toEqual({ name: 'x', tasks: { map: { run: { command: ['./map.sh'] }, package: archives[0]!.path } } });
    const unpacked = join(directory, 'unpacked');
    await mkdir(unpacked);
    await writeFile(join(directory, 'count.tgz'), archives[0]!.archive);
    await extract({ file: join(directory, 'count.tgz'), cwd: unpacked });
    const found = [];
    for await (const { path, executable } of walk(unpacked)) found.push([path, executable]);
    expect(found).toEqual([
      ['data', true],
      ['data/a.txt', false],
      ['map.sh', true],
    ]);
  });

  test('a package can be a local archive; one that is missing is named', async () => {
    await write({ 'count.tgz': 'as it is' });
    const { archives } = await pack({ map: { run: { command: ['wc'] }, package: 'count.tgz' } });
    expect(archives[0]!.archive).toEqual(await readFile(join(directory, 'count.tgz')));
    await expect(pack({ map: { run: { command: ['wc'] }, package: 'missing' } })).rejects.toThrow(/^tasks\.map\.package: .*missing/);
  });

  test("a registry's name is left as it is, unless a file has that name", async () => {
    const tasks = { map: { run: { command: ['wc'] }, image: 'tools:1' } };
    expect(await pack(tasks)).toMatchObject({ images: [], document: { tasks } });
    await write({ 'tools:1': 'an image' });
    expect((await pack(tasks)).images).toHaveLength(1);
  });

  test('an image can be a local file, which is sent from the disk', async () => {
    await write({ 'python.tar': 'an image' });
    const { images, document } = await pack({ map: { run: { command: ['wc'] }, image: 'python.tar' } });
    expect(images).toEqual([{ path: expect.stringMatching(/^pangu:\/\/local\/.*\/\w{64}\.tar$/), file: join(directory, 'python.tar') }]);
    expect(document).toMatchObject({ tasks: { map: { image: images[0]!.path } } });
    await expect(pack({ map: { run: { command: ['wc'] }, image: 'missing' } })).rejects.toThrow(/^tasks\.map\.image: .*missing/);
  });

  test('large files are data and are not sent', async () => {
    await write({ 'map.py': '', 'dump.csv': 'x'.repeat(16 * 2 ** 20 + 1) });
    const packed = await pack({ map: { run: { command: ['python3', 'map.py', 'dump.csv'] } } });
    expect(packed).toMatchObject({ tooLarge: ['dump.csv'], archives: [{ names: ['map.py'] }] });
  });

  test('scripts that are not beside the document are named', async () => {
    await write({ 'map.py': '' });
    const run = { command: ['python3', './map.py', 'lib/text.py', 'words.txt', '/opt/tool.py'] };
    expect(await pack({ map: { run }, reduce: { run: { module: 'count.ts#reduce' } } })).toMatchObject({
      missing: ['lib/text.py', 'count.ts'],
    });
  });

  test('a path without a cluster means this one', async () => {
    const pipes = [{ source: { filePattern: '/logs/*.log' }, destination: { accessPoint: 'map:input' } }, 'odd'];
    const { document } = await pack({ map: { run: { command: ['wc'] } } }, { pipes, $schema: './job.schema.json' });
    expect(document).not.toHaveProperty('$schema');
    expect(document).toMatchObject({ pipes: [{ source: { filePattern: 'pangu://local/logs/*.log' } }, 'odd'] });
  });

  test('a document that needs nothing is sent as it stands', async () => {
    const documents = [
      { name: 'x', tasks: { map: { run: { command: ['wc'] }, package: 'pangu://local/p.tgz' } } },
      { name: 'x', tasks: { map: { run: { module: 'pangu://local/map.ts#map' } }, odd: 7 } },
      { tasks: null },
      'text',
    ];
    for (const document of documents)
      expect(await packPrograms(document, directory, 'local')).toEqual({
        document,
        archives: [],
        images: [],
        tooLarge: [],
        missing: [],
        warnings: [],
      });
  });
});
