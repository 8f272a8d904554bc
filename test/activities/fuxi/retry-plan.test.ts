import { mkdtemp, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MockActivityEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createPlanJob } from '../../../activities/fuxi/plan/plan-job.ts';
import { keepFinished } from '../../../activities/fuxi/reuse/failed-run.ts';
import type { FuxiServices } from '../../../activities/fuxi/services.ts';
import { newId } from '../../../services/base/ids.ts';
import type { SplitsFile } from '../../../services/datasets/contract.ts';
import { FileInput } from '../../../services/datasets/files/input-files.ts';
import { SharedFiles } from '../../../services/datasets/files/shared-files.ts';
import { attemptPath, taskDirectory } from '../../../services/fuxi/contract.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { encodeJob } from '../../../services/fuxi/core/document/encoding.ts';
import type { PlannedJob } from '../../../services/fuxi/core/plan/planned-job.ts';
import { noProgress } from '../../../services/fuxi/core/task-master/progress.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';

let cluster: PanguCluster;
let shared: string;
let objectVersion = 1;
beforeAll(async () => {
  cluster = await startPanguCluster();
  shared = await mkdtemp(join(tmpdir(), 'feitian-test-retry-'));
});
afterAll(async () => {
  await cluster?.stop();
  await rm(shared, { recursive: true });
});

const put = (path: string, text = 'new\n') => cluster.pangu.writeFile(path, text, { parents: true });
const remove = (path: string) => cluster.pangu.rm(path, { skipTrash: true });

/** Writes with a fixed time, as `cp -p` of a file from a reproducible archive does. */
async function putShared(text: string): Promise<void> {
  await writeFile(join(shared, 'mounted'), text);
  await utimes(join(shared, 'mounted'), 1, 1);
}

/** `logs` and `other` go to `join`, which goes to `last`. All tasks but `last` finish. */
const FINISHED = ['logs', 'other', 'join'];
function documentIn(root: string): object {
  const at = `pangu://test${root}`;
  const from = (filePattern: string, accessPoint: string) => ({ source: { filePattern }, destination: { accessPoint } });
  const between = (a: string, b: string) => ({
    source: { accessPoint: `${a}:output` },
    destination: { accessPoint: `${b}:input` },
    shuffle: 'hash',
  });
  const run = { command: ['cat'] };
  return {
    name: 'retried',
    tasks: {
      logs: { run, package: `${at}/package.tgz` },
      other: { run },
      join: { run: { module: `${at}/join.ts#join` }, instances: 3 },
      last: { run, instances: 1 },
    },
    pipes: [
      from(`${at}/logs/*`, 'logs:input'),
      from('oss://bucket/object', 'other:input'),
      from(`file://${shared}/mounted`, 'other:input'),
      from(`${at}/names`, 'join:names'),
      from(`${at}/late`, 'last:late'),
      between('logs', 'join'),
      between('other', 'join'),
      between('join', 'last'),
    ],
  };
}

function plan(document: object, runId: string, retryOf?: string): Promise<PlannedJob> {
  const parsed = parseJob({ ...document, ...(retryOf ? { retryOf } : {}) });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const ossFiles = { list: async () => ({ objects: [{ key: 'object', size: 4, version: `null etag${objectVersion} 0` }] }) };
  const services = { pangu: cluster.pangu, sharedFiles: new SharedFiles([shared]), ossFiles } as unknown as FuxiServices;
  return new MockActivityEnvironment().run(createPlanJob(services), { runId, job: encodeJob(parsed.job) });
}

async function failedRun(edit: (planned: PlannedJob) => void = () => {}): Promise<{ root: string; document: object; runId: string }> {
  const [root, runId] = [`/${newId('job')}`, newId('run')];
  await Promise.all(['logs/a', 'logs/b', 'names', 'late', 'package.tgz', 'join.ts'].map((name) => put(`${root}/${name}`, 'old\n')));
  await putShared('old\n');
  const document = documentIn(root);
  const planned = await plan(document, runId);
  edit(planned);
  await Promise.all(FINISHED.map((task) => put(attemptPath(taskDirectory(runId, task), 0, 1))));
  const result = { winners: { instances: 1, first: 1, exceptions: {} }, progress: noProgress(1, 0) };
  const done = Object.fromEntries(FINISHED.map((task) => [task, result]));
  await keepFinished(cluster.pangu, runId, { runId, digest: planned.digest!, planned: planned.tasks, done, repairs: 0 });
  return { root, document, runId };
}

const reused = ({ finished }: PlannedJob): string[] => Object.keys(finished?.done ?? {});

async function append(path: string): Promise<void> {
  const file = await cluster.pangu.open(path, 'a');
  await file.write(Buffer.from('more\n'));
  await file.close();
}

test.each<[string, (root: string) => unknown, string[]]>([
  ['nothing changed', () => {}, FINISHED],
  ['a hidden file was added', (root) => put(`${root}/logs/_SUCCESS`), FINISHED],
  ['the input of an unfinished task was replaced', (root) => put(`${root}/late`), FINISHED],
  ['a file was replaced by one of the same size', (root) => put(`${root}/logs/a`), ['other']],
  ['a file was appended to', (root) => append(`${root}/logs/a`), ['other']],
  ['the pattern matches one more file', (root) => put(`${root}/logs/c`), ['other']],
  ['the pattern matches one file less', (root) => remove(`${root}/logs/b`), ['other']],
  ['a side input was replaced', (root) => put(`${root}/names`), ['logs', 'other']],
  ['an object was replaced', () => objectVersion++, ['logs']],
  ['a shared file was replaced by one of the same size and time', () => putShared('new\n'), ['logs']],
  ['a package was replaced', (root) => put(`${root}/package.tgz`), ['other']],
  ['a module in Pangu was replaced', (root) => put(`${root}/join.ts`), ['logs', 'other']],
])('a retry reuses only the tasks that are still valid: %s', async (_what, change, valid) => {
  const { root, document, runId } = await failedRun();
  await change(root);
  const retry = newId('run');
  expect(reused(await plan(document, retry, runId))).toEqual(valid);
  const outputs = await cluster.pangu.glob(`/.fuxi/${retry}/*/00000.1`);
  expect(outputs.map(({ path }) => path.split('/').at(-2))).toEqual(valid.toSorted());
});

test('the plan says why a task runs again, also if the activity is repeated', async () => {
  const { root, document, runId } = await failedRun();
  await put(`${root}/logs/a`, 'a longer line\n');
  const retry = newId('run');
  await plan(document, retry, runId);
  const { tasks } = await plan(document, retry, runId);
  const why = 'its result from the failed run is not reused, because';
  expect(tasks.logs).toMatchObject({ inputBytes: 18, notes: [`${why} pangu://test${root}/logs/* changed`] });
  expect(tasks.join!.notes).toEqual([`${why} it reads from logs`]);
  expect(tasks.other!.notes).toBeUndefined();
});

test('a retry fails if an input is gone, and the next one reuses all tasks once it is back', async () => {
  const { root, document, runId } = await failedRun();
  await cluster.pangu.rename(`${root}/logs`, `${root}/moved`);
  const retry = newId('run');
  await expect(plan(document, retry, runId)).rejects.toMatchObject({ type: 'InputNotFound' });
  await keepFinished(cluster.pangu, retry);
  await cluster.pangu.rename(`${root}/moved`, `${root}/logs`);
  expect(reused(await plan(document, newId('run'), retry))).toEqual(FINISHED);
});

test('tasks that an older version has finished run again, since their inputs were not recorded', async () => {
  const { document, runId } = await failedRun(({ tasks }) => {
    for (const task of Object.values(tasks)) delete task.fingerprints;
  });
  const planned = await plan(document, newId('run'), runId);
  expect(reused(planned)).toEqual([]);
  expect(planned.tasks.logs!.notes).toEqual([expect.stringContaining('it is not known whether its input has changed')]);
});

test('a file that is replaced while the job runs is not read with the splits of the old one', async () => {
  const { root, document } = await failedRun();
  const { tasks } = await plan(document, newId('run'));
  await put(`${root}/logs/a`, 'one\ntwo\n');
  const input = new FileInput({ pangu: cluster.pangu, objects: () => Promise.reject() }, [], { kind: 'lines' });
  await expect(input.pieces(tasks.logs!.splits as SplitsFile, 0).next()).rejects.toThrow(/logs\/a was replaced by another file/);
});
