import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { lacksPythonTables, python, TableTasks } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

const printed = async (file: string, files: Record<string, string>, env?: Record<string, string>): Promise<string> =>
  (await tasks.run({ program: { function: `${file}#fit`, language: 'python' }, files, env, hasOutput: false })).logs[0]!;

describe.skipIf(lacksPythonTables())('a function is imported', () => {
  const shop = (root: string, isRegular: boolean): Record<string, string> => ({
    ...(isRegular && { [`${root}shop/__init__.py`]: "print('shop')\nfrom .etl import extract", [`${root}shop/etl/__init__.py`]: '' }),
    [`${root}shop/rates.py`]: "print('rates')",
    [`${root}shop/etl/statistics.py`]: '',
    [`${root}shop/etl/extract.py`]: `import statistics, shop.rates
from .. import rates
print('extract')
def fit():
    from shop.etl import extract
    print(__name__, extract.fit is fit, rates is shop.rates, statistics.median([1, 2]))`,
  });

  test.each([
    ['', true, false],
    ['src/', true, false],
    ['src/', false, false],
    ['packages/one/src/', true, false],
    ['lib/', false, true],
  ])('as Python imports it from the root "%s"; regular packages: %s, installed: %s', async (root, isRegular, isInstalled) => {
    const [files, cwd] = [shop(root, isRegular), await mkdtemp(join(tasks.directory, 'project-'))];
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(cwd, path)), { recursive: true });
      await writeFile(join(cwd, path), text);
    }
    const expected = execFileSync('python3', ['-c', 'from shop.etl.extract import fit; fit()'], { cwd: join(cwd, root) });
    expect(await printed(`${root}shop/etl/extract.py`, files, isInstalled ? { PYTHONPATH: root } : undefined)).toBe(String(expected));
  });

  test.each<[string, Record<string, string>]>([
    ['etl/load.py', {}],
    ['etl/load.py', { 'etl/__init__.py': '' }],
    ['src/etl/load.py', {}],
    ['my-etl/01-load.py', {}],
    ['etl/load.v2.py', { 'etl/__init__.py': '' }],
    ['json/load.py', {}],
    ['json.py', {}],
  ])('from %s, and finds a sibling by its bare name: %j', async (file, others) => {
    const files = { ...others, [file]: 'import helper\ndef fit(): print(helper.N)', [join(dirname(file), 'helper.py')]: 'N = 3' };
    expect(await printed(file, files)).toBe('3\n');
  });

  test('once, by whichever name its files are reached, also in a cycle', async () => {
    const files = {
      'src/shop/__init__.py': '',
      'src/shop/helper.py': "import load\nprint('helper')",
      'src/shop/load.py': `import helper, src.shop.helper as long
from . import helper as relative
def fit(): print(helper is relative is long, helper.load.fit is fit, helper.__name__)`,
    };
    expect(await printed('src/shop/load.py', files)).toBe('helper\nTrue True shop.helper\n');
  });

  test('by one fork server for the tasks of an installed project, each with its own files', async () => {
    const run = (n: number) =>
      printed(
        'src/shop/a.py',
        { 'src/shop/a.py': `import m${n}\ndef fit(): print(${n}, hash('a'))`, [`src/m${n}.py`]: '' },
        { PYTHONPATH: 'src' },
      );
    const first = await run(1);
    expect(await run(2)).toBe(first.replace('1', '2'));
  });
});

describe.skipIf(lacksPythonTables())('the process of a function', () => {
  const values = [{ n: 1 }, { n: 2 }];

  test.each([
    ['a file', "self.file = open(OUT, 'a')", 'self.file.write(str(n))'],
    ['an atexit handler', 'self.all = []; atexit.register(lambda: send(*self.all))', 'self.all.append(n)'],
    ['a thread', 'pass', 'threading.Timer(0.2, send, [n]).start()'],
    [
      'an executor',
      'self.pool = ThreadPoolExecutor(1); self.pool.submit(int).result()',
      'self.pool.submit(lambda: time.sleep(0.2) or send(n))',
    ],
    ['__del__', 'self.all = []; type(self).__del__ = lambda self: send(*self.all)', 'self.all.append(n)'],
    ['a finalizer', 'self.all = all = []; weakref.finalize(self, lambda: send(*all))', 'self.all.append(n)'],
  ])('finishes the work of %s before each attempt is done', async (_, setUp, call) => {
    const OUT = join(await mkdtemp(join(tasks.directory, 'out-')), 'sent');
    const source = `import atexit, threading, time, weakref
from concurrent.futures import ThreadPoolExecutor
OUT = ${JSON.stringify(OUT)}
def send(*numbers):
    with open(OUT, 'a') as file: print(*numbers, sep='', end='', file=file)
class fit:
    def __init__(self): ${setUp}
    def __call__(self, n): ${call}`;
    const { logs } = await tasks.run({ ...python(source), values, hasOutput: false });
    expect(await readFile(OUT, 'utf8')).toBe('12');
    expect(logs[0]).toContain('the next instance gets a new process');
  });

  test('is kept with an idle executor, a log file and the handlers of libraries, which run after the last attempt', async () => {
    const source = `import logging, sys
from concurrent.futures import ThreadPoolExecutor
sys.path.append('site-packages')
import library
class fit:
    def __init__(self):
        print('loading')
        self.pool, self.log = ThreadPoolExecutor(1), logging.FileHandler('log')
        self.pool.submit(int).result()
    def __call__(self, n): logging.getLogger(__name__).info('n=%s', n)`;
    const { program, files } = python(source);
    const library = { 'site-packages/library.py': "import atexit\natexit.register(print, 'bye')" };
    const { logs } = await tasks.run({ program, files: { ...files, ...library }, values, hasOutput: false });
    expect(logs).toEqual(['loading\nn=1\n', 'n=2\nbye\n']);
  });

  test.each([
    ['atexit.register(lambda: 1 / 0)', /^ZeroDivisionError: .*\(model.py:2, in <lambda>\), while the process was ending/],
    ['threading.Thread(target=lambda: threading.main_thread().join() or 1 / 0).start()', /^ZeroDivisionError/],
    ["fit.file = open('out', 'w'); fit.file.write('x'); os.close(fit.file.fileno())", /^OSError: .*Bad file/],
    ['atexit.register(os._exit, 3)', /exit code 3/],
    ["threading.Thread(target=threading.Event().wait, name='stuck').start()", /did not end within 2 s; it has the thread stuck/],
    ['sys.exit(2)', /^SystemExit: 2/],
  ])('fails the attempt: %s', async (call, message) => {
    const spec = python(`import atexit, os, sys, threading\ndef fit(): ${call}`);
    expect((await tasks.failure({ ...spec, hasOutput: false, timeoutMs: 2_000 })).message).toMatch(message);
  });

  test('ends normally after an exception too', async () => {
    const OUT = join(tasks.directory, 'after-failure');
    await tasks.failure(python(`def fit(): fit.file = open(${JSON.stringify(OUT)}, 'w'); fit.file.write('x'); 1 / 0`));
    expect(await readFile(OUT, 'utf8')).toBe('x');
  });

  test('takes sys.exit(0) as the end of one call, but not during the import', async () => {
    const input = await tasks.userFiles('csv', 'n\n1\n2\n');
    const table = await tasks.tableOf({ ...python('import sys\ndef fit(table):\n    yield table\n    sys.exit(0)', 1), input });
    expect(await tasks.rows(table)).toEqual([{ n: 1 }, { n: 2 }]);
    expect(await tasks.failure(python('def fit(): pass\nraise SystemExit'))).toMatchObject({ code: 'InvalidJob' });
  });

  test('ends its event loop as asyncio.run does, and lets the function configure logging', async () => {
    const source = `import asyncio, logging
logging.basicConfig(level=logging.DEBUG, format='> %(message)s')
async def background():
    try: await asyncio.Event().wait()
    finally: logging.debug('cancelled')
async def numbers():
    try: yield 1
    finally: logging.debug('closed')
async def fit():
    fit.kept = asyncio.create_task(background()), numbers()
    await fit.kept[1].__anext__()
    await asyncio.sleep(0)`;
    const expected = execFileSync('sh', ['-c', 'python3 -c "$0" 2>&1', `${source}\nasyncio.run(fit())`]);
    expect(await printed('model.py', { 'model.py': source })).toBe(String(expected));
  });
});
