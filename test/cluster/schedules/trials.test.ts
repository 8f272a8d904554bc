import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startWorkflow } from '../../../infra/cli/shared/start-workflow.ts';
import { expireKeptOutputs } from '../../../infra/kept/outputs.ts';
import { jobDocumentOf, requireJob } from '../../../infra/operations/existing-job.ts';
import { promotionOf, resultOf, startDiff } from '../../../infra/operations/trials.ts';
import { quantity } from '../../../infra/terminal/units.ts';
import { openDatabase } from '../../../services/base/database.ts';
import { newId } from '../../../services/base/ids.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import { describeDiff } from '../../../services/fuxi/core/diff/describe-diff.ts';
import type { TrialDiff, UndoResult } from '../../../services/fuxi/trials-contract.ts';
import { createSqlTables } from '../../../services/odps/client.ts';
import { shennongService } from '../../../services/shennong/contract.ts';
import { failureOf, leftovers, openCluster, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { lacks } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';
import { startInTerminal } from '../../helpers/terminal.ts';
import { feitian } from '../../infra/feitian.ts';

let test: TestCluster;
beforeAll(async () => {
  test = await openCluster({ nodes: 1, together: false, cpuPerNode: 4, memoryMiBPerNode: 4096 });
  await succeed('oss', 'mb', 'trials');
});
afterAll(() => test?.stop());

const { start, sql, put, notes, exists } = shortJobs(() => test);
const { write, succeed } = pipelines(() => test);
const command = (...args: string[]) => feitian([...args, '--dir', test.dir]);

const about = async <Result = TrialDiff>(type: string, job: string) =>
  resultOf<Result>(await startWorkflow(test.temporal, type, newId('about'), { job }));
const undo = (id: string): Promise<UndoResult> => about('fuxiUndo', id);
const diff = async (id: string) => describeDiff(await about('fuxiDiff', id));
const promote = async (id: string) =>
  resultOf(await test.submit(await promotionOf(test.temporal, await requireJob(test.temporal, id)), id));
const notesOf = async (id: string) => (await progressOf(test.temporal.workflow.getHandle(id))).notes!.join('\n');
const filesIn = async (path: string) => (await test.pangu.glob(`${path}/**`)).map(({ path, id }) => `${path} ${id}`);

/** @returns the job's id */
async function run(tasks: object, more: object = {}): Promise<string> {
  const handle = await start(tasks, more);
  await resultOf(handle);
  return handle.workflowId;
}

describe('the commands', () => {
  const nightly = (totals: string, more: object = {}) =>
    write(
      'nightly.json',
      JSON.stringify({
        name: 'nightly',
        schedule: { cron: '0 3 1 7 *' },
        ...more,
        tasks: {
          clean: query("select id::int as id, n::int as n from '/orders.csv'"),
          totals: query(totals, { output: { table: 'totals', newColumns: 'add' }, checks: { unique: ['id'] } }),
          tell: { run: sh(`echo told >> ${test.dir}/told`), when: 'published' },
        },
      }),
    );
  const told = async () => (await readFile(`${test.dir}/told`, 'utf8')).split('\n').length - 1;

  it('try, compare, promote and undo a change', async () => {
    await put('/orders.csv', 'id,n\n1,10\n2,20\n3,30\n4,0\n');
    await succeed('job', 'submit', await nightly('from clean', { user: 'production' }), '--id', 'first', '--wait');
    const before = await sql('from totals order by id');

    const file = await nightly("select id, n * 2 as n, 'EUR' as currency from (from clean union all select 5, 1)");
    const { runId, progress } = await succeed('job', 'submit', file, '--trial', '--id', 'try1', '--wait');
    expect(progress).toMatchObject({ trial: true, tasks: { clean: { skipped: 1 }, tell: { done: 0 } } });
    const tried = await sql(`from totals at (version => '${runId}') order by id`);
    expect([tried.length, await sql('from totals order by id'), await told()]).toEqual([5, before, 1]);
    expect((await command('job', 'diff', 'try1')).stdout).toContain(
      'totals: 3 rows changed, 1 added; new column "currency"\n  changed id = 1, n = 10 → 20',
    );

    expect((await succeed('job', 'promote', 'try1')).progress.tasks.totals).toEqual(progress.tasks.totals);
    expect([await sql('from totals order by id'), await told()]).toEqual([tried, 2]);
    await expect(promote('try1')).rejects.toThrow('promoted already');
    expect((await succeed('job', 'submit', file, '--id', 'next', '--wait')).progress.tasks.totals.skipped).toBe(1);

    await expect(undo('try1')).rejects.toThrow(/next \(run .*has published totals since/);
    await undo('next');
    expect((await command('job', 'undo', 'try1', '--dry-run')).stdout).toMatch(
      /totals, from first\nnot taken back: whatever the program of tell/,
    );
    expect(await sql('from totals order by id')).toEqual(tried);
    await succeed('job', 'undo', 'try1');
    expect(await sql('from totals order by id')).toEqual(before);
    expect(await leftovers(test.pangu)).toEqual([]);
  });

  it('say that a job replaces the output of a scheduled one, and ask on a terminal', async () => {
    await succeed('job', 'apply', await nightly('from clean'));
    const tasks = { one: query('select 1 as id, 1 as n', { output: { table: 'totals' } }) };
    const sentence = 'tryout replaces totals, which is the output of the scheduled job nightly';
    const file = await write('tryout.json', JSON.stringify({ name: 'tryout', tasks }));
    const asking = startInTerminal(['job', 'submit', file, '--wait', '--dir', test.dir]);
    let shown = '';
    asking.stdout!.on('data', (text) => (shown += text));
    await eventually(() => expect(shown).toContain(`${sentence}. Go on?`));
    asking.stdin!.write('n\n');
    expect((await once(asking, 'exit'))[0]).toBe(1);
    expect(await sql('from totals')).toHaveLength(4);
    expect(await notes(tasks, { name: 'tryout' })).toContain(sentence);
  });
});

it('neither a trial nor an undone run counts for "after", and a failed trial is no failure of the job', async () => {
  const [tasks, job] = [
    { t: query('select 1 as n', { output: { table: 'awaited', partition: { day: '{date}' } } }) },
    { name: 'awaited', date: '2026-02-03' },
  ];
  const shennong = test.kuafu.service(shennongService, 'nuwa://local/shennong/');
  const hasSucceeded = async () =>
    Boolean((await shennong.succeededJob({ name: 'awaited', date: job.date, parameters: {}, ownGroup: 'default' })).run);
  const id = await run(tasks, { ...job, trial: true });
  expect(await diff(id)).toContain('awaited: new; 1 row added');
  expect(await hasSucceeded()).toBe(false);
  await promote(id);
  const handler = { run: sh(`touch ${test.dir}/handled`), when: 'failed' };
  await failureOf(await start({ t: query('select 1', { checks: { rowsMin: 2 } }), handler }, { ...job, trial: true }));
  expect(existsSync(`${test.dir}/handled`)).toBe(false);
  await eventually(async () => expect(await hasSucceeded()).toBe(true));
  await undo(id);
  await eventually(async () => expect(await hasSucceeded()).toBe(false));
});

it('a cursor moves with the promotion, and back with the undo', async () => {
  const tasks = { api: { run: { typescript: 'api.mjs#next' }, cursor: true, output: { table: 'pages', append: true } } };
  const job = {
    name: 'pages',
    files: { 'api.mjs': 'export const next = ({ cursor }) => ({ rows: [{ n: cursor + 1 }], cursor: cursor + 1 });' },
  };
  await run(tasks, job);
  const [lost, trial] = [await run(tasks, { ...job, trial: true }), await run(tasks, { ...job, trial: true })];
  expect(await notesOf(trial)).toContain('the programs of api have the network');
  expect(await diff(trial)).toContain('api has read only what is new since its cursor');
  await promote(trial);
  await expect(promote(lost)).rejects.toThrow('pages, its cursor changed since the trial');
  const bad = await run(tasks, job);
  await run(tasks, job);
  await expect(undo(bad)).rejects.toThrow('--and-later');
  expect(await succeed('job', 'undo', bad, '--and-later')).toMatchObject({ cursors: 1, laterRuns: 1, laterJobs: [expect.any(String)] });
  await run(tasks, job);
  expect((await sql('select n::int from pages order by n')).flat()).toEqual([1, 2, 3]);
});

it('the files that skipped calls take from production stay there in a trial, and return in an undo', async () => {
  const files = {
    'each.py': `def copy(table, out):
    for row in table.to_pylist():
        (out / row['name']).parent.mkdir(exist_ok=True)
        (out / row['name']).write_text(open(row['path']).read())`,
  };
  const tasks = {
    copy: { run: { python: 'each.py#copy' }, input: { files: '/texts/**' }, batches: 1, cache: true, output: { files: '/copies' } },
  };
  for (const name of ['a', 'sub/b', 'sub/c']) await put(`/texts/${name}.txt`, name);
  await run(tasks, { name: 'tree', files });
  const before = await filesIn('/copies');
  await put('/texts/sub/b.txt', 'new');
  await test.pangu.rm('/texts/a.txt');
  const id = await run(tasks, { name: 'tree', files, trial: true });
  expect(await diff(id)).toContain('/copies: 1 file changed, 1 removed');
  expect(await filesIn('/copies')).toEqual(before);
  await promote(id);
  expect((await filesIn('/copies')).filter((file) => before.includes(file))).toHaveLength(1);
  await undo(id);
  expect(await filesIn('/copies')).toEqual(before);
});

it.skipIf(lacks('boto3', spawnSync('python3', ['-c', 'import boto3']).status === 0))(
  "a trial's binding can read, but not write",
  async () => {
    const script = "import boto3; s3 = boto3.client('s3'); s3.list_objects_v2(Bucket='trials'); s3.put_object(Bucket='trials', Key='x')";
    const tasks = { t: { run: { command: ['python3', '-c', script] }, bind: { bucket: 'trials' }, retry: { maxAttempts: 1 } } };
    await expect(run(tasks, { trial: true })).rejects.toThrow(/AccessDenied.*PutObject/);
    await run(tasks);
    await expect(run({ t: { ...tasks.t, bind: { database: 'shop' } } }, { trial: true })).rejects.toThrow('would let a trial write');
  },
);

it('a promotion and an undo move the same files, and write none', async () => {
  const rows = (n: number) => ({
    t: query(`select range as id, md5((range * ${n})::text) as text from range(400000)`, { output: { table: 'large', key: ['id'] } }),
  });
  const stored = async () => new Set((await test.pangu.glob('/{.odps,.fuxi}/**')).filter(({ size }) => size > 100_000).map(({ id }) => id));
  await run(rows(1));
  const id = await run(rows(2), { trial: true });
  expect(await diff(id)).toMatch(/large: 399,?999 rows changed\n/);
  const before = await stored();
  await promote(id);
  await undo(id);
  expect(before.size).toBeGreaterThan(1);
  expect([...(await stored())].filter((file) => !before.has(file))).toEqual([]);
  expect(await sql('select count(*)::int from large where text = md5(id::text)')).toEqual([[400_000]]);
});

describe('the diff of a directory', () => {
  const into = (path: string, text: string) => ({ t: query(text, { output: { path, format: 'csv', overwrite: true } }) });

  it.each([
    ['numbered', 2_100, (n: number) => `extra-${n}`],
    ['unrelated', 300, (n: number) => `2026-${n}/extra`],
  ])('compares the rows when many files with %s names differ, but not all', async (kind, count, nameOf) => {
    await run(into(`/${kind}`, 'select 0 as n'));
    await inParallel(Array(count).keys(), 32, async (n) => void (await put(`/${kind}/${nameOf(n)}.csv`, `n\n${n}\n`)));
    const handle = await startDiff(
      test.temporal,
      await requireJob(test.temporal, await run(into(`/${kind}`, 'select 0 as n'), { trial: true })),
    );
    expect(await resultOf(handle)).toMatchObject({
      outputs: [{ files: { changed: { count: 0 } }, rows: { added: { count: 0 }, removed: { count } } }],
    });
    const { pipes } = await jobDocumentOf(test.temporal, await requireJob(test.temporal, `${handle.workflowId}/rows`));
    expect((pipes as unknown[]).length).toBeLessThan(50);
  });

  it("reads the columns of the directories below it, but reports none of the destination's own", async () => {
    await put('/sales/day=1/_shop=a/old.csv', 'n\n1\n');
    await put('/sales/day=1/_SUCCESS', 'done');
    const id = await run(into('/sales/day=1', "select unnest([1, 2]) as n, 'a' as _shop"), { trial: true });
    expect((await about('fuxiDiff', id)).outputs).toMatchObject([{ columns: [], rows: { added: { count: 1 }, removed: { count: 0 } } }]);
  });
});

it('a trial that has skipped all its tasks can be promoted', async () => {
  await sql('create table steady as select 1 as n');
  const tasks = { t: query('from steady', { output: { table: 'steady_copy', key: ['n'] } }) };
  await run(tasks);
  await run(tasks);
  const id = await run(tasks, { trial: true });
  expect(await exists(`${jobDirectory((await requireJob(test.temporal, id)).runId)}/t`)).toBe(false);
  await promote(id);
  expect(await sql('from steady_copy')).toEqual([[1]]);
});

it('a trial expires after a week, with its tables and files', async () => {
  const id = await run({ t: query('select 1 as n', { output: { table: 'expiring' } }) }, { trial: true });
  const { runId } = await requireJob(test.temporal, id);
  const { db, close } = openDatabase(test.cluster.info.postgres.url);
  onTestFinished(close);
  const services = { pangu: test.pangu, sqlTables: createSqlTables({ db, pangu: test.pangu, dataDir: test.dir }), log: silentLogger };
  const readAfter = (days: number) =>
    expireKeptOutputs({ ...services, nowMs: Date.now() + days * DAY_MS }).then(() => sql(`from expiring at (version => '${runId}')`));
  expect([await readAfter(6), await exists(jobDirectory(runId))]).toEqual([[[1]], true]);
  await expect(readAfter(8)).rejects.toThrow('trial');
  await expect(promote(id)).rejects.toThrow('has expired');
  expect(await exists(jobDirectory(runId))).toBe(false);
});

it('an undo of a pipeline covers all its steps', async () => {
  const code = `import { sql } from 'feitian/pipeline';
    export async function twice() {
      for (const n of [1, 2]) await sql\`select \${n} as n\`.publish({ table: 'stepped' });
      await sql\`from stepped\`.publish({ path: '/stepped', format: 'csv' });
    }`;
  await sql('create table stepped as select 0 as n');
  await undo((await succeed('pipeline', 'run', await write('twice.ts', code))).id);
  expect([await sql('from stepped'), await exists('/stepped')]).toEqual([[[0]], false]);
});

it('seeded runs, trials, promotions, undos, SQL writes and kills leave what a model says', async () => {
  type Rows = [id: number, v: number][];
  /** `earlier` is the state that an undo of the job `by` gives. */
  type State = { last: Rows; merged: Rows; by?: string; earlier?: State };
  const random = seededRandom(RUN_SEED);
  let state: State = { last: [], merged: [] };
  let trial: { id: string; rows: Rows; input: string; seen: State | undefined } | undefined;
  const published: string[] = [];
  const publish = (by: string, last: Rows): void => {
    state = { last, merged: [...new Map([...state.merged, ...last])], by, earlier: state };
    published.push(by);
  };
  const submit = async (v: number, more: object = {}) => {
    const [rows, input] = [[...new Set([1, 2, 3].map(() => random.int(8)))].map((id): Rows[0] => [id, v]), `/model/${v}.csv`];
    await put(input, `id,v\n${rows.join('\n')}\n`);
    const outputs = [
      { table: 'merged', key: ['id'] },
      { table: 'last' },
      { path: '/last', format: 'csv' },
      { path: 'oss://trials/last', format: 'parquet' },
    ];
    const tasks = outputs.map((output, i) => [`t${i}`, query(`select id::int as id, v::int as v from '${input}'`, { output })]);
    return { id: await run(Object.fromEntries(tasks), { name: 'model', ...more }), rows, input };
  };
  const steps: Record<string, (n: number) => Promise<unknown>> = {
    run: (n) => submit(n).then(({ id, rows }) => publish(id, rows)),
    async trial(n) {
      trial = { ...(await submit(n, { trial: true })), seen: state };
    },
    async promote(n) {
      if (!trial) await steps.trial!(n);
      const { id, rows, seen } = trial!;
      trial = undefined;
      await (seen === state ? promote(id).then(() => publish(id, rows)) : expect(promote(id)).rejects.toThrow('changed since the trial'));
    },
    async undo() {
      const id = published.at(random.int(4) > 0 ? -1 : 0);
      if (id === undefined) return;
      if (id !== state.by) return expect(undo(id)).rejects.toThrow('since');
      await undo(published.pop()!);
      state = state.earlier!;
    },
    async insert(n) {
      await sql(`insert into merged values (${100 + n}, ${n})`);
      state = { last: state.last, merged: [...state.merged, [100 + n, n]] };
    },
    async edit(n) {
      if (!trial) return;
      await put(trial.input, `id,v\n0,${n}\n`);
      trial.seen = undefined;
    },
  };
  const kill = async (role: string, afterMs: number): Promise<void> => {
    await delay(afterMs);
    await test.cluster.awaitRestart(role, undefined, (await test.cluster.kill(role)).pid!);
  };
  await steps.run!(98);
  published.pop();
  await steps.trial!(99);
  const counts = `${quantity(trial!.rows.length, 'row')} added, ${state.last.length} removed`;
  expect((await diff(trial!.id)).match(/^\S*last: [^;\n]*/gm)).toEqual(
    ['last', '/last', 'oss://trials/last'].map((name) => `${name}: ${counts}`),
  );
  const names = ['run', 'trial', 'trial', 'promote', 'promote', 'undo', 'undo', 'undo', 'insert', 'edit'];
  for (let n = 0; n < seeds(30, 12); n++) {
    const name = ['promote', 'undo'][n] ?? names[random.int(names.length)]!;
    const isKilled = !['insert', 'edit'].includes(name) && (n < 2 || random.int(10) === 0);
    await Promise.all([steps[name]!(n), isKilled && kill(random.int(2) ? 'worker' : 'pangu-master', 100 + random.int(700))]);
    const read = async (from: string) => (await eventually(() => sql(`select id::int, v::int from ${from}`))).sort();
    expect(await read('merged'), `${n} ${name}`).toEqual(state.merged.toSorted());
    for (const from of ['last', "'pangu://local/last/*.csv'", "'oss://trials/last/*.parquet'"])
      expect(await read(from), `${n} ${name}`).toEqual(state.last.toSorted());
  }
}, 900_000);
