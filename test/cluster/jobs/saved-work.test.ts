/** Finished calls, instances and checkpoints outlast their run, and a service's limit slows a job down. */
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { failureOf, openCluster, outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { fileJobs, SHOUT_FILES, SHOUTERS, shouted } from '../../helpers/file-jobs.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

let test: TestCluster;
const { run, start, fail, notes } = shortJobs(() => test);
const { callLog, putAll, readAll } = fileJobs(() => test);
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 2, memoryMiBPerNode: 4_096 });
});
afterAll(() => test?.stop());

const range = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, i) => `${from + i}`).sort();
const ONCE = { retry: { maxAttempts: 1 } };

describe('with cache, the finished calls on a table', () => {
  /** A row fails while CALLS.<row> exists, and hangs if that has text. */
  const files = {
    'ask.py': `import os, time
calls = os.environ['CALLS']
def ask(table):
    for n in table['n'].to_pylist():
        if os.path.exists(f'{calls}.{n}'):
            time.sleep(float(open(f'{calls}.{n}').read() or 0))
            raise RuntimeError('refused')
    time.sleep(float(os.environ['PAUSE']))
    with open(calls, 'a') as log: log.writelines(f'{n}\\n' for n in table['n'].to_pylist())
    return [{'n': n, 'answer': open('prompt.md').read()} for n in table['n'].to_pylist()]`,
    'prompt.md': 'a',
  };
  function askJob(pause = 0) {
    const [calls, name] = [callLog(), newId('ask')];
    const tasksWith = (more: object = {}) => ({
      rows: query('from range(12) t(n)'),
      ask: {
        run: { python: 'ask.py#ask' },
        input: 'rows',
        batches: 2,
        atOnce: 1,
        cache: true,
        env: { ...calls.env, PAUSE: `${pause}` },
        ...more,
      },
      total: query("select count(*) as n, string_agg(distinct answer, '') as answers from ask", { result: true }),
    });
    const refuse = (row: number, text = '') => {
      writeFileSync(`${calls.path}.${row}`, text);
      return () => rmSync(`${calls.path}.${row}`);
    };
    return { calls, tasksWith, refuse, more: { name, files } };
  }

  it('survive failures, other limits and unrelated files, but not an edit of a file that they have read', async () => {
    const { calls, tasksWith, refuse, more } = askJob();
    const [first, second] = [refuse(4), refuse(8)];
    await fail(tasksWith(ONCE), more);
    expect(calls.takeNew()).toEqual(range(0, 4));
    first();
    await fail(tasksWith({ ...ONCE, timeout: '1h', resources: { memoryMiB: 700 } }), { ...more, files: { ...files, 'a.ipynb': '{}' } });
    expect(calls.takeNew()).toEqual(range(4, 8));
    second();
    expect((await run(tasksWith(), more)).values!.total).toEqual([{ n: 12, answers: 'a' }]);
    expect(calls.takeNew()).toEqual(range(8, 12));
    expect((await run(tasksWith(), { ...more, files: { ...files, 'b.ipynb': '{}' } })).tasks.ask!.skipped).toBe(1);

    const third = refuse(10);
    await fail(tasksWith(ONCE), { ...more, files: { ...files, 'prompt.md': 'b' } });
    third();
    expect((await run(tasksWith(), { ...more, files: { ...files, 'prompt.md': 'c' } })).values!.total).toEqual([{ n: 12, answers: 'c' }]);
  });

  it('survive a cancellation', async () => {
    const { calls, tasksWith, refuse, more } = askJob(1.1);
    const allow = refuse(6, '600');
    const handle = await start(tasksWith(), more);
    await eventually(async () => expect(await test.pangu.glob('/.fuxi/*/.saved/ask/work/0/4-6.*')).toHaveLength(1), 60_000);
    await handle.cancel();
    await handle.result().catch(() => {});
    allow();
    expect(await notes(tasksWith(), more)).toContain('goes on from its saved work');
    expect(calls.takeNew()).toEqual(range(0, 12));
  });

  it('belong to their date, which the plan and the notes of another run say', async () => {
    const { calls, tasksWith, refuse, more: own } = askJob();
    const more = { ...own, user: 'ann' };
    const ask = { ...tasksWith(ONCE).ask, input: '/dated.csv' };
    await test.pangu.writeFile('/dated.csv', ['n', 0, 1, 2, 3, ''].join('\n'));
    const allow = refuse(2);
    await fail({ ask }, { ...more, date: '2026-03-01T23:00' });
    allow();
    const file = join(test.dir, 'dated.json');
    writeFileSync(file, JSON.stringify({ ...more, tasks: { ask } }));
    const planOf = async (date: string) => (await feitian(['job', 'plan', file, '--date', date, '--dir', test.dir])).stdout;
    expect(await planOf('2026-03-01T23:00')).toContain('it goes on from its saved work');
    const why = 'because its date or parameters changed; that work is for --date 2026-03-01T23:00';
    expect(await planOf('2026-03-02T01:00')).toContain(why);
    expect(await notes({ ask }, { ...more, date: '2026-03-02T01:00' })).toContain(why);
    expect(calls.takeNew()).toEqual(['0', '0', '1', '1', '2', '3']);
  });

  it('survive rejected rows', async () => {
    const { calls, tasksWith, refuse, more } = askJob();
    const allow = refuse(5);
    expect((await run(tasksWith({ mayFail: 1 }), more)).values!.total![0]!.n).toBe(11);
    allow();
    expect((await run(tasksWith({ mayFail: 1 }), more)).values!.total![0]!.n).toBe(12);
    expect(calls.takeNew()).toEqual(range(0, 12));
  });

  it('are ignored by a fresh run and by a trial, but not by the retry of a fresh run', async () => {
    const { calls, tasksWith, refuse, more } = askJob();
    const allow = refuse(4);
    await fail(tasksWith(ONCE), more);
    await fail(tasksWith(ONCE), { ...more, trial: true });
    const fresh = await start(tasksWith(ONCE), { ...more, fresh: true });
    await failureOf(fresh);
    expect(calls.takeNew()).toHaveLength(12);
    allow();
    await run(tasksWith({ timeout: '1h' }), { ...more, fresh: true, retryOf: (await fresh.describe()).runId });
    expect(calls.takeNew()).toEqual(range(4, 12));
  });
});

it('generated edits of files, with failed runs, give the output of a plain loop, and call no finished file again', async () => {
  const [random, calls, name] = [seededRandom(RUN_SEED), callLog(), newId('shout')];
  const files: Record<string, string> = Object.fromEntries(range(10, 20).map((each) => [each, 'a']));
  const shout = { run: Object.values(SHOUTERS)[RUN_SEED % 3], input: { files: '/saved/in' }, batches: 1, atOnce: 1, cache: true, ...ONCE };
  const tasks = {
    shout: { ...shout, env: calls.env, output: { files: '/saved/out' } },
    rows: query('from shout order by name', { result: true }),
  };
  const finished = new Set<string>();
  await putAll('/saved/in', files);
  for (let round = 0, rounds = seeds(12, 6); round < rounds; round++) {
    const edits = Object.fromEntries(Object.keys(files).flatMap((each) => (files[each] === 'bad' ? [[each, `mended ${round}`]] : [])));
    edits[`${10 + random.int(14)}`] = `text ${round}`;
    if (round % 3 < 2) edits[`${12 + random.int(12)}`] = 'bad';
    await putAll('/saved/in', edits);
    Object.assign(files, edits);
    const handle = await start(tasks, { name, files: SHOUT_FILES });
    if (round % 3 < 2) await failureOf(handle);
    else expect({ rows: (await resultOf(handle)).values!.rows, files: await readAll('/saved/out') }).toEqual(shouted(files));
    const called = calls.takeNew().flatMap((each) => (files[each] === 'bad' ? [] : `${each} ${files[each]}`));
    expect(called.filter((each) => finished.has(each))).toEqual([]);
    for (const each of called) finished.add(each);
  }
});

it.each([6, 210])('with cache, the finished ones of %i instances survive a failure', async (count) => {
  const [calls, name] = [callLog(), newId('each')];
  const script = `[ {n} = ${count - 1} ] && [ ! -e $CALLS.open ] && { until [ $(wc -l < $CALLS) = {n} ]; do sleep 0.1; done; sleep 4; exit 1; }; echo {n} | tee -a $CALLS`;
  const task = { run: sh(script), forEach: { n: [...Array(count).keys()] }, cache: true, env: calls.env, output: `/${name}`, ...ONCE };
  await fail({ task }, { name });
  writeFileSync(`${calls.path}.open`, '');
  await run({ task }, { name });
  expect(calls.takeNew()).toEqual(range(0, count));
  expect((await outputLines(test.pangu, `/${name}`)).sort()).toEqual(range(0, count));
});

it('job retry takes other limits, and keeps the finished tasks and checkpoints', async () => {
  const [calls, id, directory] = [callLog(), newId('limits'), join(test.dir, 'limits')];
  const train = 'cd $FEITIAN_CHECKPOINT; cat state && exit; echo half > new; mv new state; sleep 600';
  const tasks = {
    first: { run: sh('echo first >> $CALLS'), env: calls.env },
    train: { run: sh(train), needs: 'first', timeout: '2s', output: '/limits', ...ONCE },
  };
  mkdirSync(directory);
  writeFileSync(join(directory, 'job.json'), JSON.stringify({ name: 'limits', tasks }));
  const job = (...args: string[]) => feitian(['job', ...args, '--dir', test.dir, '--wait']);
  expect((await job('submit', join(directory, 'job.json'), '--id', id)).code).toBe(1);
  expect((await job('retry', id, '--with', 'train.env.A=1')).code).toBe(2);
  expect((await job('retry', id, '--with', 'train.timeout=soon')).stderr).toContain('tasks.train.timeout');
  expect((await job('retry', id, '--with', 'train.timeout=1h', '--with', 'train.resources.memoryMiB=300')).code).toBe(0);
  expect([calls.all(), await outputLines(test.pangu, '/limits')]).toEqual([['first'], ['half']]);
});

describe('a checkpoint', () => {
  /** The first attempt runs the script, and is then killed. The second prints what it has found. */
  async function restoredAfter(script: string): Promise<string[]> {
    const output = `/${newId('restored')}`;
    const second = '[ $FEITIAN_ATTEMPT = 1 ] || { grep -R . . | sort; exit; }';
    await run({ t: { run: sh(`cd $FEITIAN_CHECKPOINT; ${second}; ${script}; kill -9 0`), output } });
    return outputLines(test.pangu, output);
  }

  it('can be a renamed directory, also right before a crash', async () => {
    const script = 'mkdir -p new/deep; echo 5 > new/deep/step; sleep 0.1; mv new step-5; mkdir new; echo half > new/model';
    expect(await restoredAfter(script)).toEqual(['./step-5/deep/step:5']);
  });

  it('can be written in place, beside logs and links, and is never half of the next one', async () => {
    const logs = 'exec 3> open.log; while :; do echo x >&3; sleep 0.1; done &';
    const first = 'mkdir step-1; echo 1 > step-1/model; echo 1 > step-1/optimizer; ln -s $PWD/step-1 last; sleep 6';
    const torn = 'mkdir step-2; echo 2 > step-2/model; sleep 4; exec 4> step-2/optimizer; echo half >&4; sleep 4';
    expect(await restoredAfter(`${logs} ${first}; ${torn}`)).toEqual(
      ['last/model', 'last/optimizer', 'step-1/model', 'step-1/optimizer'].map((name) => `./${name}:1`),
    );
  });

  it('of a generated trainer has the files of one step', async () => {
    const random = seededRandom(RUN_SEED);
    const write = (name: string, step: number) =>
      `{ echo -n ${step}; sleep 0.${random.int(6)}; echo ${step}; } > ${name}; sleep 0.${random.int(6)}`;
    const steps = [1, 2, 3].flatMap((step) => [
      ...['a', 'b', 'c'].map((name) => write(name, step)),
      step === 1 ? 'sleep 6' : `sleep ${random.int(4)}`,
    ]);
    const restored = await restoredAfter(steps.slice(0, 4 + random.int(9)).join('; '));
    expect([11, 22, 33].map((text) => ['a', 'b', 'c'].map((name) => `./${name}:${text}`))).toContainEqual(restored);
  });

  it('that can not be saved is a warning while the task runs', async () => {
    const handle = await start({ t: { run: sh('cd $FEITIAN_CHECKPOINT; echo 1 > model; exec 3> history.db; sleep 600') } });
    const warning = 't: history.db in FEITIAN_CHECKPOINT is not saved, because it stays open';
    await eventually(async () => expect((await progressOf(handle)).warnings!.join()).toContain(warning), 60_000);
    await handle.cancel();
  });

  it('with cache survives a new submission with a longer timeout', async () => {
    const [name, script] = [newId('train'), 'cd $FEITIAN_CHECKPOINT; cat epoch && exit; echo 7 > new; mv new epoch; sleep 600'];
    const train = { run: sh(script), cache: true, output: '/trained', ...ONCE };
    await fail({ train: { ...train, timeout: '2s' } }, { name });
    await run({ train: { ...train, timeout: '1h' } }, { name });
    expect(await outputLines(test.pangu, '/trained')).toEqual(['7']);
  });
});

describe('a service', () => {
  const files = {
    'call.py': `import os, urllib.request
def call(table):
    urllib.request.urlopen(os.environ['URL'] + ','.join(map(str, table['n'].to_pylist())))
    return table`,
    'call.mjs': `export async function call(rows) {
  const response = await fetch(process.env.URL + rows.map(({ n }) => n));
  await response.text();
  if (!response.ok) throw new Error('HTTP ' + response.status);
  return rows;
}`,
  };
  const PROGRAMS = [{ python: 'call.py#call' }, { typescript: 'call.mjs#call' }];

  /** It refuses the row 21, and everything for 6 s after its eighth answer. */
  async function startService(rate: string, refusesRow: boolean) {
    const [name, timesMs] = [newId('api'), [] as number[]];
    let [answered, refused, downUntilMs] = [0, 0, 0];
    const server = createServer((request, response) => {
      timesMs.push(performance.now());
      const isDown = performance.now() < downUntilMs;
      refused += Number(isDown);
      response.statusCode = isDown ? 429 : refusesRow && request.url!.slice(1).split(',').includes('21') ? 400 : 200;
      if (response.statusCode === 200 && ++answered === 8) downUntilMs = performance.now() + 6_000;
      response.end();
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => void server.close());
    expect((await feitian(['connection', 'set', name, '--rate', rate, '--dir', test.dir])).code).toBe(0);
    const tasksOf = (run: object, more = {}) => ({
      rows: query('from range(60) t(n)'),
      call: {
        run,
        input: 'rows',
        batches: 4,
        uses: [name],
        env: { URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` },
        ...more,
      },
      all: query('select list(n) as rows from call', { result: true }),
    });
    return { tasksOf, timesMs, refused: () => refused };
  }

  it('with an outage never sees more than the rate of two jobs together, and only its bad row is rejected', async () => {
    const { tasksOf, timesMs, refused } = await startService('10/2s', true);
    const results = await Promise.all(PROGRAMS.map((each) => run(tasksOf(each, { mayFail: '50%' }), { files })));
    for (const { values } of results) expect(values!.all).toEqual([{ rows: [...Array(60).keys()].filter((n) => n !== 21) }]);
    expect(Math.min(...timesMs.slice(10).map((atMs, i) => atMs - timesMs[i]!))).toBeGreaterThan(1_900);
    expect(refused()).toBeLessThan(30);
  });

  it('with an outage does not fail a job without mayFail', async () => {
    const { tasksOf, timesMs, refused } = await startService('50/s', false);
    expect((await run(tasksOf(PROGRAMS[RUN_SEED % 2]!), { files })).values!.all).toEqual([{ rows: [...Array(60).keys()] }]);
    expect(timesMs.length - refused()).toBe(15);
  });
});
