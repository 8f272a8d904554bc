import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { create } from 'tar';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { BatchRequest } from '../../../../services/fuxi/batch-contract.ts';
import { logFile } from '../../../../services/fuxi/tubo/attempt-table.ts';
import { lacksLinux, lacksRoot } from '../../../helpers/requirements.ts';
import { type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';
import { lacksPythonTables } from './table-tasks.ts';

const MODEL = `import ctypes, fcntl, json, os, random, subprocess, sys, tempfile, threading, time

def look():
    # This waits forever unless the processes that "litter" has started are killed.
    with open('model.py') as file:
        fcntl.flock(file, fcntl.LOCK_EX)
    seen = [hasattr(json, 'litter'), os.environ.get('LITTER'), threading.active_count(), os.listdir('data'), open('data/a').read()]
    seen.append(os.path.exists(tempfile.gettempdir() + '/litter'))
    # Each interpreter has its own seed for hashes, which its forks share.
    numbers = [random.random(), sys.modules.get('numpy.random', random).random()]
    print(json.dumps({'seen': json.dumps(seen), 'interpreter': str(hash('a')), 'task': os.environ['FEITIAN_TASK'], 'random': numbers}))

def litter():
    look()
    json.litter = os.environ['LITTER'] = 'x'
    threading.Thread(target=time.sleep, args=[600], daemon=True).start()
    for directory in ('data', tempfile.gettempdir()):
        open(directory + '/litter', 'w').close()
    file = open('model.py')
    fcntl.flock(file, fcntl.LOCK_EX)
    for is_detached in (False, True):
        subprocess.Popen(['sleep', '600'], stdin=file, start_new_session=is_detached)
    os.chdir('/')

def overwrite():
    with open('data/a', 'w') as file:
        file.write('b')
    look()

def crash():
    ctypes.string_at(0)

def shadowed():
    import pandas
    assert pandas.OWN
`;

describe.each([false, true])('the next Python task in a container; sandbox: %s', (useSandbox) => {
  const it = test.skipIf(lacksLinux() || lacksPythonTables() || (useSandbox && lacksRoot()));
  let node: NodeUnderTest;
  beforeAll(async () => {
    node = await startNodeUnderTest({ useSandbox });
  });
  afterAll(() => node?.stop());

  async function newJob(more: Record<string, string> = {}) {
    const [job, cwd] = [await node.job(), await mkdtemp(join(node.dataDir, 'files-'))];
    const texts = { 'model.py': MODEL, 'data/a': 'a', ...more };
    for (const [path, text] of Object.entries(texts)) {
      await mkdir(dirname(join(cwd, path)), { recursive: true });
      await writeFile(join(cwd, path), text);
    }
    await create({ file: join(cwd, 'files.tgz'), gzip: true, cwd }, Object.keys(texts));
    const files = `/${job.runId}.tgz`;
    await node.pangu.writeFile(files, await readFile(join(cwd, 'files.tgz')));
    let tasks = 0;
    const attempt = async (name: string, fields: Partial<BatchRequest> = {}) => {
      const task = `t${tasks++}`;
      // An output makes the fork server preload libraries. A sandbox user may be unable to read those of this host.
      const output = useSandbox ? undefined : ({ kind: 'files', directory: await job.directory(task), format: 'json' } as const);
      const request = job.request({ task, program: { function: `model.py#${name}`, language: 'python' }, output, memoryMiB: 1024 });
      const result = await node.tubo.runBatch({ ...request, files, ...fields }, { signal: new AbortController().signal, heartbeat() {} });
      return { result, path: logFile(join(node.dataDir, 'logs'), { runId: job.runId, task, instance: 0, attempt: 1 }) };
    };
    const run = async (...call: Parameters<typeof attempt>) => {
      const { result, path } = await attempt(...call);
      okay(result);
      return JSON.parse(await readFile(path, 'utf8'));
    };
    return { attempt, run };
  }

  it('is forked from the same interpreter, sees what the first task saw, and has its own random numbers and crashes', async () => {
    const { run, attempt } = await newJob();
    const rows = [await run('litter'), await run('litter'), await run('look')];
    const [{ seen, interpreter }] = rows;
    expect(rows).toMatchObject(['t0', 't1', 't2'].map((task) => ({ task, seen, interpreter })));
    expect(new Set(rows.flatMap(({ random }) => random)).size).toBe(6);
    expect((await attempt('crash')).result.results).toMatchObject([{ message: expect.stringMatching(/SIGSEGV \(model.py:\d+, in crash/) }]);
  });

  it('gets neither the variables of an earlier task, nor a file that it has changed', async () => {
    const { run } = await newJob();
    expect((await run('look', { env: { LITTER: 'own' } })).seen).toContain('own');
    const { seen } = await run('look');
    expect(seen).not.toContain('own');
    await run('overwrite');
    expect(await run('look')).toMatchObject({ seen });
  });

  it("imports the user's file that has the name of a preloaded library", async () => {
    const { attempt } = await newJob({ 'pandas.py': 'OWN = True' });
    for (const _ of [1, 2]) okay((await attempt('shadowed')).result);
  });
});
