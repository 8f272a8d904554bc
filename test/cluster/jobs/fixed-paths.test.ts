/** `at`, and the warnings about empty and stale outputs. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { fileJobs } from '../../helpers/file-jobs.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { sh, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
const { run, fail, put } = shortJobs(() => test);
const { callLog, readAll } = fileJobs(() => test);
beforeAll(async () => {
  test = await openCluster({ dir: await newTestDirectory(), nodes: 1, cpuPerNode: 1 });
});
afterAll(async () => {
  await test?.stop();
  await clearTestDirectories();
});

it('a command and a function find their files at fixed paths, and run again only after a change', async () => {
  const calls = callLog();
  const files = {
    'data/features/stale': 'old',
    'src/train.py': `from pathlib import Path
root = Path(__file__).resolve().parent.parent
def train():
    (root / 'model.pkl').write_text(''.join(path.read_text() for path in (root / 'data/features').iterdir()))`,
  };
  const tasks = {
    featurize: {
      run: sh('echo >> $CALLS; rm -r data/features; mkdir data/features; tr a-z A-Z < data/data.xml > data/features/train'),
      env: calls.env,
      cache: true,
      inputs: { raw: { files: '/raw/today.xml', at: 'data/data.xml' } },
      output: { files: '/features', at: 'data/features' },
    },
    train: {
      run: { python: 'src/train.py#train' },
      requirements: false,
      inputs: { features: { files: 'featurize', at: 'data/features' } },
      output: { files: '/model', at: 'model.pkl' },
    },
  };
  for (const [edit, model] of [
    ['a', 'A'],
    [undefined, 'A'],
    ['b', 'B'],
  ]) {
    if (edit) await put('/raw/today.xml', edit);
    expect((await run(tasks, { files })).warnings ?? []).toEqual([]);
    expect(await readAll('/model')).toEqual({ 'model.pkl': model });
    expect(calls.takeNew()).toHaveLength(edit ? 1 : 0);
  }
});

it('each instance starts with the same files, and one that none has written is a warning, also when the task is skipped', async () => {
  const calls = callLog();
  const script = 'echo >> $CALLS; echo models/* > models/$FEITIAN_EACH_N';
  const sweep = { run: sh(script), env: calls.env, cache: true, forEach: { n: [1, 2, 3] }, output: { files: '/sweep', at: 'models' } };
  for (const runs of [3, 0]) {
    const { warnings } = await run({ sweep }, { name: 'sweep', files: { 'models/1': 'old', 'models/9': 'old', 'models/.gitkeep': '' } });
    expect(warnings).toEqual([expect.stringContaining('may be stale: 9.')]);
    const seen = 'models/1 models/9\n';
    expect(await readAll('/sweep')).toEqual({ 1: seen, 2: seen, 3: seen, 9: 'old' });
    expect(calls.takeNew()).toHaveLength(runs);
  }
});

it('an empty output is a warning if it replaces files, and a path that was never written fails the job', async () => {
  const tasks = (script: string) => ({ tree: { run: sh(script), output: { files: '/tree' } }, text: { run: sh(script), output: '/text' } });
  await run(tasks('echo a; [ -z "$FEITIAN_OUT" ] || touch $FEITIAN_OUT/a'));
  expect((await fail({ t: { run: sh('true'), output: { files: '/tree', at: 'models' } } })).message).toContain('has not written models');
  const replaces = expect.stringContaining('an empty output replaces the files in');
  expect((await run(tasks('true'))).warnings).toEqual([replaces, replaces]);
  expect((await run(tasks('true'))).warnings ?? []).toEqual([]);
});

it('the steps of a pipeline have fixed paths, within a job and between jobs', async () => {
  const { write, succeed } = pipelines(() => test);
  const code = `import { command } from 'feitian/pipeline';
    export async function chain() {
      const copy = (step, from, at) => command(['cp', from, at], { inputs: { old: step.files().at(from) }, output: { files: '/chain/' + at, at } });
      const second = copy(command(['sh', '-c', 'echo x > a'], { output: { files: '/chain/a', at: 'a' } }), 'a', 'b');
      await second;
      await copy(second, 'b', 'c');
    }`;
  await succeed('pipeline', 'run', await write('chain.ts', code));
  expect(await readAll('/chain/c')).toEqual({ c: 'x\n' });
});
