/** Work that is divided by time, checkpoints, and the warning before the end. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { awaitAttempts } from '../../../infra/operations/running-attempts.ts';
import { sendSignal } from '../../../services/base/process.ts';
import { failureOf, openCluster, outputLines, processesOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { fileJobs, SHOUT_FILES, SHOUTERS, shouted } from '../../helpers/file-jobs.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
const { run, start, fail, put, why } = shortJobs(() => test);
const { callLog, putAll, readAll } = fileJobs(() => test);
beforeAll(async () => {
  test = await openCluster({ nodes: 3, cpuPerNode: 4, memoryMiBPerNode: 4_096, together: false });
});
afterAll(() => test?.stop());

const pidOf = async (role: string, node?: string): Promise<number> =>
  (await test.cluster.status()).processes.find((each) => each.role === role && (!node || each.node === node))!.pid!;

async function failedRun(tasks: object, more?: object): Promise<string> {
  const handle = await start(tasks, more);
  await failureOf(handle);
  return (await handle.describe()).runId;
}

describe('a function with batches', () => {
  /** Rows take 50 ms if CALLS.slow exists. The row CRASH crashes once. Types change along the way. */
  const files = {
    'slow.py': `import os, time
calls = os.environ['CALLS']
def slow(table):
    numbers = table['n'].to_pylist()
    for n in numbers:
        if os.path.exists(calls + '.slow'): time.sleep(0.05)
        if n == int(os.environ['CRASH']) and not os.path.exists(calls + '.crashed'):
            open(calls + '.crashed', 'w').close()
            os._exit(3)
        with open(calls, 'a') as log: log.write(f'{n}\\n')
    return table if n % 30 == 9 else [{'n': n, 'half': n / 2 if n > 500 else n, 'tags': ['a'] * (n // 700)} for n in numbers]
`,
    'slow.mjs': `import fs from 'node:fs';
const { CALLS, CRASH } = process.env;
export async function* slow(rows) {
  for (const { n } of rows) {
    if (fs.existsSync(CALLS + '.slow')) await new Promise((resolve) => setTimeout(resolve, 50));
    if (n === Number(CRASH) && !fs.existsSync(CALLS + '.crashed')) process.exit(fs.writeFileSync(CALLS + '.crashed', '') ?? 3);
    fs.appendFileSync(CALLS, n + '\\n');
    yield { n, half: n > 500 ? n / 2 : n, at: new Date(n), bytes: Buffer.of(n) };
  }
}`,
  };
  const tasksOf = (program: object, rows: number, env: object, more = {}) => ({
    rows: query(`from range(${rows}) t(n)`),
    slow: { run: program, input: 'rows', batches: 10, env, ...more },
    total: query('select count(*) as rows, sum(n) as sum from slow', { result: true }),
  });

  it.each([{ python: 'slow.py#slow' }, { typescript: 'slow.mjs#slow' }])(
    '%o spreads 60 s of work over 12 slots, with a crash, and gives the bytes of one attempt',
    async (program) => {
      const calls = callLog();
      await run(tasksOf(program, 1_200, { ...callLog().env, CRASH: '-1' }), { files });
      writeFileSync(`${calls.path}.slow`, '');
      const startMs = performance.now();
      const handle = await start(tasksOf(program, 1_200, { ...calls.env, CRASH: '1150' }), { files });
      const { tasks, values } = await resultOf(handle);
      expect(values!.total).toEqual([{ rows: 1_200, sum: 600 * 1_199 }]);
      expect(tasks).toMatchObject({ slow: { failedAttempts: 1, recordsIn: 1_200, recordsOut: 1_200 }, total: { skipped: 1 } });
      expect(calls.all().length).toBeLessThanOrEqual(1_320);
      expect((await why(handle, 'divide'))[0]).toContain('goes to free containers');
      // Two slow cores need about 30 s.
      expect(performance.now() - startMs).toBeLessThan(45_000);
    },
  );

  it('goes on from its saved rows after a retry of the job', async () => {
    const calls = callLog();
    writeFileSync(`${calls.path}.slow`, '');
    const tasks = tasksOf({ python: 'slow.py#slow' }, 80, { ...calls.env, CRASH: '75' }, { atOnce: 1, retry: { maxAttempts: 1 } });
    const retryOf = await failedRun(tasks, { files });
    calls.takeNew();
    expect((await run(tasks, { files, retryOf })).values!.total).toEqual([{ rows: 80, sum: 40 * 79 }]);
    expect(calls.takeNew().length).toBeLessThanOrEqual(30);
  });

  it('saves no call whose effects wait in a buffer', async () => {
    const calls = callLog();
    writeFileSync(`${calls.path}.slow`, '');
    const buffered = files['slow.py'].replace('def slow', "log = open(calls, 'a')\ndef slow").replace("with open(calls, 'a') as log: ", '');
    await run(tasksOf({ python: 'slow.py#slow' }, 50, { ...calls.env, CRASH: '45' }, { atOnce: 1 }), { files: { 'slow.py': buffered } });
    expect(calls.all()).toHaveLength(50);
  });

  it('saves no call that has returned early because of SIGTERM', async () => {
    const code = `import os, signal, threading
stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())
def slow(table):
    return table.slice(0, 1) if os.environ['FEITIAN_ATTEMPT'] == '1' and stop.wait() else table`;
    const { values, tasks } = await run(tasksOf({ python: 'slow.py#slow' }, 30, {}, { atOnce: 1, timeout: '4s' }), {
      files: { 'slow.py': code },
    });
    expect([values!.total![0]!.rows, tasks.slow!.failedAttempts]).toEqual([30, 1]);
  });
});

const SAVE = 'cd "$FEITIAN_CHECKPOINT"; save() { echo $2 > new; mv new $1; };';

describe('a checkpoint', () => {
  it('has the last renamed files, and none that was deleted or written in place', async () => {
    const script = `${SAVE} [ $FEITIAN_ATTEMPT = 3 ] && exec grep . -H *; [ $FEITIAN_ATTEMPT = 2 ] || { save old 0; for i in 1 2 3; do save state $i; done; rm old; echo half > torn; }; kill -9 0`;
    await run({ t: { run: sh(script), retry: { maxAttempts: 5 }, output: '/state' } });
    expect(await outputLines(test.pangu, '/state')).toEqual(['state:3']);
  });

  it.each([
    ['nothing', 'found'],
    ['the program', 'none'],
    ['the input', 'none'],
  ])('after a retry of the job, in which %s has changed, is %s', async (what, expected) => {
    const calls = callLog();
    await put('/weights', 'a');
    const tasks = {
      t: { run: { command: ['sh', 'go.sh'] }, inputs: { w: { files: '/weights' } }, env: calls.env, retry: { maxAttempts: 1 } },
    };
    const script = `${SAVE} { cat state || echo none; } >> $CALLS; save state found; exit 1`;
    const retryOf = await failedRun(tasks, { files: { 'go.sh': script } });
    if (what === 'the input') await put('/weights', 'b');
    await fail(tasks, { retryOf, files: { 'go.sh': what === 'the program' ? `${script}0` : script } });
    expect(calls.all()).toEqual(['none', expected]);
  });

  it('of a gang is the newest that all ranks have, although one is ahead and has deleted it', async () => {
    const calls = callLog();
    const script = `${SAVE} [ $FEITIAN_ATTEMPT = 2 ] && exec cat $(ls | tail -1)
      for i in $(seq $((2 + 2 * RANK))); do save step-$i rank$RANK-step$i; rm -f step-$((i - 1)); sleep 0.5; done
      echo >> $CALLS; until [ $(wc -l < $CALLS) = 2 ]; do sleep 0.1; done; exit 1`;
    await run({ t: { run: sh(script), gang: true, instances: 2, env: calls.env, output: '/gang' } });
    expect(await outputLines(test.pangu, '/gang')).toEqual(['rank0-step2', 'rank1-step2']);
    expect((await fail({ t: { run: sh(`${SAVE} while save state 1; do sleep 0.2; done`), gang: true, instances: 2 } })).message).toContain(
      'give each step its own name',
    );
  });
});

describe('a program that is told to stop', () => {
  /** It runs below a shell that handles no signal, and takes a second to save. */
  const graceful = (env: object, more = {}) => ({
    t: {
      run: {
        command: [
          'sh',
          '-c',
          'sh -c "$0"; echo next >> $CALLS',
          `${SAVE} cat state && exit; trap 'sleep 1; save state saved; echo stopped >> $CALLS; exit 0' TERM; echo $FEITIAN_NODE >> $CALLS; sleep 600`,
        ],
      },
      env,
      output: '/stopped',
      ...more,
    },
  });

  it.each(['a timeout', 'a stop of Tubo'])('by %s saves a checkpoint, and is not complete although it exits with 0', async (cause) => {
    const calls = callLog();
    const running = run(graceful(calls.env, cause === 'a timeout' ? { timeout: '3s' } : {}));
    await expect.poll(calls.all).not.toEqual([]);
    if (cause !== 'a timeout') process.kill(await pidOf('tubo', calls.all()[0]), 'SIGTERM');
    expect((await running).tasks.t!.failedAttempts).toBe(1);
    expect(calls.all().slice(1)).toEqual(['stopped', 'next']);
    expect(await outputLines(test.pangu, '/stopped')).toEqual(['saved']);
  });

  it('by a cancellation is killed after its grace period, and an upgrade would name it', async () => {
    const [calls, said] = [callLog(), [] as string[]];
    const handle = await start({
      t: { run: sh("trap 'echo warned >> $CALLS' TERM; echo >> $CALLS; while :; do sleep 1; done"), env: calls.env, grace: '2s' },
    });
    await expect.poll(calls.all).toHaveLength(1);
    await awaitAttempts({ ...test, cluster: test.cluster.info }, { waitForJobs: 500 }, (text) => said.push(text));
    expect(said[1]).toMatch(new RegExp(`get SIGTERM.*\\n  ${handle.workflowId}: t #0 on node-`));
    const startMs = performance.now();
    await handle.cancel();
    await expect.poll(() => processesOf(handle.workflowId), { timeout: 9_000 }).toEqual([]);
    expect(performance.now() - startMs).toBeGreaterThan(2_000);
    expect(calls.all()).toEqual(['', 'warned']);
  });
});

it('the output equals that of a plain loop while programs, a node and the worker are killed', { timeout: 300_000 }, async () => {
  const [random, calls] = [seededRandom(RUN_SEED), callLog()];
  const files = Object.fromEntries(
    Array.from({ length: 240 }, (_, i) => [`${i % 7}/${i}`, random.int(80) === 0 ? 'bad' : `text ${random.int(100)}`]),
  );
  await putAll('/killed/in', files);
  const shout = {
    run: Object.values(SHOUTERS)[RUN_SEED % 3],
    input: { files: '/killed/in' },
    batches: 1 + random.int(5),
    atOnce: 4,
    mayFail: '10%',
    retry: { maxAttempts: 6 },
    env: { ...calls.env, PAUSE: '0.15' },
    output: { files: '/killed/out' },
  };
  const handle = await start({ shout, rows: query('from shout', { result: true }) }, { files: SHOUT_FILES });
  const killPrograms = async () => {
    for (const each of await processesOf(handle.workflowId)) sendSignal(Number.parseInt(each, 10), 'SIGKILL');
  };
  const killNode = async (node = `node-${1 + random.int(3)}`) => {
    await test.cluster.holdNode(node);
    await test.cluster.releaseNode(node);
  };
  const faults = [killPrograms, killPrograms, killNode, async () => sendSignal(await pidOf('worker'), 'SIGKILL')];
  for (const [after, fault] of faults.map((each) => [1 + random.int(230), each] as const).sort(([a], [b]) => a - b)) {
    await expect.poll(() => calls.all().length, { timeout: 120_000 }).toBeGreaterThan(after);
    await fault();
  }
  const { values } = await resultOf(handle);
  expect({ files: await readAll('/killed/out'), rows: values!.rows }).toEqual(shouted(files));
});
