import { describe, expect, test } from 'vitest';
import { callFit, type Outcome } from './function-server.ts';
import { lacksPythonTables } from './table-tasks.ts';

const PRELUDE = `import asyncio, multiprocessing, queue, threading, time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
def slowly(seconds, done): time.sleep(seconds); done()
async def later(seconds, done): await asyncio.sleep(seconds); done()
def consume(items):
    while True:
        item = items.get()
        slowly(*item)
`;
const call = (source: string, options?: Parameters<typeof callFit>[1]): Promise<Outcome> =>
  callFit({ 'model.py': PRELUDE + source }, options);

/** A constructor, and a statement that calls `done` after `seconds`. */
const WORK = [
  ['a task', 'pass', 'self.task = asyncio.create_task(later(seconds, done))'],
  ['a timer of asyncio', 'pass', 'asyncio.get_running_loop().call_later(seconds, done)'],
  ['a thread', 'pass', 'threading.Timer(seconds, done).start()'],
  ['a daemon thread', 'pass', 'threading.Thread(target=slowly, args=(seconds, done), daemon=True).start()'],
  [
    'a queue',
    'self.items = queue.Queue(); threading.Thread(target=consume, args=[self.items], daemon=True).start()',
    'self.items.put((seconds, done))',
  ],
  ['a thread pool', 'self.pool = ThreadPoolExecutor(1); self.pool.submit(int).result()', 'self.pool.submit(slowly, seconds, done)'],
  ['a process pool', 'self.pool = ProcessPoolExecutor(1)', 'self.pool.submit(time.sleep, seconds).add_done_callback(done)'],
  ['multiprocessing', 'self.pool = multiprocessing.Pool(1)', 'self.pool.apply_async(time.sleep, [seconds], callback=done)'],
];
const CHANGED = /^the function returned while its own work was pending, which then changed its rows/;

describe.skipIf(lacksPythonTables())('a Python call', () => {
  describe.each(WORK)('with %s', (_, setUp, start) => {
    const source = (seconds: number, wait: string): string => `class fit:
    def __init__(self): ${setUp}
    async def __call__(self):
        self.kept = rows = [{'n': 1}]
        seconds, done = ${seconds}, lambda *_: rows.append({'n': 2})
        ${start}
        ${wait}
        return rows`;

    test('fails if that adds a row later', async () => {
      expect((await call(source(1, ''))).result).toMatch(CHANGED);
    });

    test('succeeds if it has waited for that', async () => {
      expect((await call(source(0, 'while len(rows) < 2: await asyncio.sleep(0.1)'), { attempts: 2 })).result).toBe(2);
    });
  });

  test.each([
    ['fills in a row', '1, lambda: rows[0].update(n=2)', 'return list(rows)', CHANGED],
    ['adds to a list that was yielded', "1, rows.append, [{'n': 2}]", "yield rows; yield [{'n': 3}]", CHANGED],
    [
      'may still add to the dictionary whose values were returned',
      '600, (found := {1: rows[0]}).clear',
      'return found.values()',
      /3 s later/,
    ],
    ['outlasts the time limit', '600, rows.clear', 'return rows', /3 s later the thread .* is pending/],
  ])('fails if a thread %s', async (_, timer, end, message) => {
    const source = `def fit(): rows = [{'n': 1}]; threading.Timer(${timer}).start(); ${end}`;
    expect((await call(source, { waitMsMax: 3_000 })).result).toMatch(message);
  });

  describe.each([
    ['a closure in a thread', "threading.Timer(1, lambda: rows.append({'n': 2})).start()"],
    ['a call in a pool', "ThreadPoolExecutor(1).submit(slowly, 1, lambda: rows.append({'n': 2}))"],
    ['a task that has missed its deadline', 'await asyncio.wait([asyncio.create_task(add(rows, 1))], timeout=0.05)'],
    ['a task that hangs', 'await asyncio.wait([asyncio.create_task(add(rows, 600))], timeout=0.05)'],
  ])('whose list is still filled by %s', (_, start) => {
    test.each(['list(rows)', 'pandas.DataFrame(rows)', "{'rows': list(rows)}"])('gives the copy %s, with a warning', async (copy) => {
      const source = `${copy.includes('pandas') ? 'import pandas' : ''}
async def add(rows, seconds): await asyncio.sleep(seconds); rows.append({'n': 2})
async def fit(): rows = [{'n': 1}]; copy = ${copy}; ${start}; return copy`;
      expect(await call(source, { waitMsMax: 3_000 })).toMatchObject({
        result: 1,
        warnings: expect.arrayContaining([expect.stringContaining('if rows are missing')]),
      });
    });
  });

  test('gets a warning if it has not joined a queue', async () => {
    const start = 'items = queue.Queue(); items.put((600, int)); threading.Thread(target=consume, args=[items], daemon=True).start()';
    expect(await call(`def fit(): ${start}; return [{'n': 1}]`)).toMatchObject({
      result: 1,
      warnings: [expect.stringContaining('if rows are missing')],
    });
  });

  test('gets a warning if it has returned a copy of its rows', async () => {
    const source = "async def fit(): rows = [{'n': 1}]; fit.task = asyncio.create_task(later(600, rows.clear)); return [dict(rows[0])]";
    expect(await call(source)).toMatchObject({ result: 1, warnings: [expect.stringContaining('if rows are missing')] });
  });

  test.each([
    ['does not wait for heartbeats and idle pools', 'self.beats', undefined],
    ['gets a warning if a heartbeat can reach its rows', 'self.rows', [expect.stringContaining('if rows are missing')]],
  ])('%s', async (_, read, warnings) => {
    const source = `class fit:
    beats, pool = 0, ThreadPoolExecutor(2)
    def beat(self):
        while True: ${read}; time.sleep(0.05)
    async def ping(self):
        while True: ${read}; await asyncio.sleep(0.05)
    async def __call__(self):
        self.rows = list(self.pool.map(lambda n: {'n': n}, [1, 2]))
        self.task = asyncio.create_task(self.ping())
        threading.Thread(target=self.beat, daemon=True).start()
        return self.rows`;
    expect(await call(source, { waitMsMax: 1_000 })).toEqual({ result: 2, log: '', warnings });
  });
});
