/** Named inputs, files as rows, and files as output. */

import { rm } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { failureOf, leftovers, openCluster, outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { clearTestDirectories, newTestDirectory } from '../../helpers/cluster-directories.ts';
import { fileJobs, SHOUT_FILES, SHOUTERS, shouted } from '../../helpers/file-jobs.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

let test: TestCluster;
const { run, start, fail, notes, put, exists, sql } = shortJobs(() => test);
const { callLog, putAll, readAll } = fileJobs(() => test);
beforeAll(async () => {
  test = await openCluster({ dir: await newTestDirectory(), nodes: 2, cpuPerNode: 1 });
});
afterAll(async () => {
  await test?.stop();
  await clearTestDirectories();
});

const writes = (script: string, files: string, more = {}) => ({ run: sh(`cd "$FEITIAN_OUT"; ${script}`), output: { files }, ...more });
const rowsOf = (table: string) => query(`from ${table} order by 1`, { result: true });

describe.each(Object.entries(SHOUTERS))('%s', (name, program) => {
  const job = (directory: string, more: object) => ({
    shout: { run: program, input: { files: `${directory}/in/**/*.txt` }, output: { files: `${directory}/out` }, ...more },
    rows: rowsOf('shout'),
  });
  const document = { name, files: SHOUT_FILES };

  it('equals a plain loop after each random edit, and repeats only the batches of edited files', async () => {
    const [random, calls] = [seededRandom(RUN_SEED), callLog()];
    const files: Record<string, string> = { 'empty.txt': '', 'a "b", ü/[c].txt': 'odd' };
    for (let i = 0; i < 20; i++) files[`${i % 3}/${i}.txt`] = `text ${random.int(5)}`;
    const pick = (): string => Object.keys(files)[random.int(Object.keys(files).length)]!;
    const write = (file: string, text: string) => put(`/${name}/in/${file}`, (files[file] = text));
    const edits: [edit: (file: string) => Promise<unknown>, callsMax: number][] = [
      [() => putAll(`/${name}/in`, files), 22],
      [() => write('1/new.txt', 'new'), 1],
      [async () => {}, 0],
      [(file) => write(file, 'changed'), 3],
      [(file) => test.pangu.rm(`/${name}/in/${file}`).then(() => delete files[file]), 2],
      [(file) => test.pangu.rm(`/${name}/out/${file}`), 9],
    ];
    for (const [day, [edit, callsMax]] of edits.entries()) {
      await edit(pick());
      const { values, outputs } = await run(job(`/${name}`, { batches: 3, cache: true, env: calls.env }), {
        ...document,
        date: `2026-01-1${day}`,
      });
      expect({ files: await readAll(`/${name}/out`), rows: values!.rows }).toEqual(shouted(files));
      expect(outputs[0]!.files).toBe(Object.keys(files).length);
      expect(calls.takeNew().length).toBeLessThanOrEqual(callsMax);
    }
    expect(await leftovers(test.pangu)).toEqual(['/.fuxi/libraries']);
  });

  it('loses only the file that raises an error and the one that crashes, and tries them again in the next run', async () => {
    const [directory, calls] = [`/${name}-bad`, callLog()];
    const files = { 'a.txt': 'a', 'b.txt': 'bad', 'c.txt': 'c', 'd.txt': 'crash', 'e.txt': 'e' };
    await putAll(`${directory}/in`, files);
    const tasks = (mayFail: number) => ({
      ...job(directory, { batches: 3, mayFail, cache: true, retry: { maxAttempts: 1 }, env: calls.env }),
      lost: rowsOf('shout.rejected'),
    });
    const { values } = await run(tasks(2), document);
    expect({ files: await readAll(`${directory}/out`), rows: values!.rows }).toEqual(shouted(files));
    expect(values!.lost).toMatchObject([
      { name: 'b.txt', error: expect.stringContaining('unreadable') },
      { name: 'd.txt', error: expect.stringContaining('SIGKILL') },
    ]);
    await put(`${directory}/in/d.txt`, 'bad');
    expect((await fail(tasks(1), document)).message).toContain('more files have failed than the 1 that "mayFail" allows, such as b.txt');
    await putAll(`${directory}/in`, { 'b.txt': 'b', 'd.txt': 'd' });
    calls.takeNew();
    expect((await run(tasks(1), document)).values!.lost).toEqual([]);
    expect(calls.takeNew()).toEqual(['b.txt', 'd.txt']);
  });

  it('gets all files in one call without "batches"', async () => {
    await putAll('/whole/in', { '_a.txt': 'a', 'b/c.txt': 'c', '._a.txt': 'hidden' });
    await run(job('/whole', { env: callLog().env }), document);
    expect(await readAll('/whole/out')).toEqual({ '_a.txt': 'A', 'b/c.txt': 'C' });
  });
});

it('an edit of the program repeats all files, also after a run that has called none', async () => {
  await putAll('/edit/in', { 'a.txt': 'a', 'b.txt': 'b' });
  const shout = {
    run: SHOUTERS.python,
    input: { files: '/edit/in' },
    output: { files: '/edit/out' },
    batches: 1,
    cache: true,
    env: callLog().env,
  };
  await run({ shout }, { files: SHOUT_FILES });
  await test.pangu.rm('/edit/in/b.txt');
  await run({ shout }, { files: SHOUT_FILES });
  await run({ shout }, { files: { ...SHOUT_FILES, 'shout.py': SHOUT_FILES['shout.py'].replace('text.upper()', 'text * 2') } });
  expect(await readAll('/edit/out')).toEqual({ 'a.txt': 'aa' });
});

it('functions, commands and queries get named tables and files', async () => {
  await put('/named/cities.csv', 'city,zip\nUlm,89073\n');
  const tables = { cities: '/named/cities.csv', one: 'one' };
  const task = (program: object) => ({ run: program, inputs: { ...tables, model: { files: 'train' } }, result: true });
  const files = {
    'use.py':
      "class Use:\n def __init__(self, model, one): self.text = (model / 'sub/.w').read_text() + str(one['n'][0])\n def __call__(self, cities): return {'text': self.text + str(cities['city'][0])}",
    'use.mjs':
      "import fs from 'node:fs'; export class Use { constructor({ model }) { this.w = fs.readFileSync(model + '/sub/.w'); } run({ one, cities }) { return { text: this.w + one[0].n + cities[0].city }; } }",
  };
  const script =
    'echo text; echo $(cat "$FEITIAN_INPUT_MODEL/sub/.w")$(tail -1 "$FEITIAN_INPUT_ONE")$(tail -1 "$FEITIAN_INPUT_CITIES" | cut -d, -f1)';
  const { values } = await run(
    {
      one: query('select 1 as n'),
      train: writes('mkdir sub; printf w > sub/.w', '/named/model'),
      a: task({ python: 'use.py#Use' }),
      b: task({ typescript: 'use.mjs#Use' }),
      c: task(sh(script, { stdout: 'csv' })),
      d: query("select 'w' || n || city as text from one, cities", { inputs: tables, result: true }),
    },
    { files },
  );
  expect(Object.values(values!)).toEqual(Array(4).fill([{ text: 'w1Ulm' }]));
});

describe('a query on the files of an earlier task', () => {
  const SCRIPT = `mkdir city=Ulm city=Bern; printf 'n\\n1\\n2\\n' > city=Ulm/a.csv; printf "n\\n$N\\n" | gzip > city=Bern/a.csv.gz
    cp city=Ulm/a.csv city=Bern/same.csv; echo '{"rate": 10}' > rate.json; printf '1;2\\n' > pair.txt; touch _SUCCESS`;
  const TOTALS = 'select city, (sum(n) * any_value(rate))::int as total from input, rates group by city order by city';
  const totalsOf = (n: number) => [
    { city: 'Bern', total: 30 + 10 * n },
    { city: 'Ulm', total: 30 },
  ];
  const extract = (directory: string, n = 4) => writes(SCRIPT, directory, { env: { N: `${n}` }, cache: true });

  it('reads those of this run by their names, also if that task is skipped', async () => {
    const tasks = (n: number, sql = TOTALS) => ({
      extract: extract('/written/day=1', n),
      totals: query(sql, { input: { files: 'extract/city=*/*' }, inputs: { rates: { files: 'extract/rate.json' } }, result: true }),
      pair: query('from input', { input: { files: 'extract/pair.txt', format: 'csv', options: { header: false } }, result: true }),
    });
    const skippedAfter = async (n: number, sql?: string) => {
      const handle = await start(tasks(n, sql), { name: 'written' });
      const { values } = await resultOf(handle);
      expect(values!.totals).toEqual(totalsOf(n));
      expect(values!.pair!.map(Object.values)).toEqual([[1, 2]]);
      return Object.entries((await progressOf(handle)).tasks).flatMap(([name, { skipped }]) => (skipped ? name : []));
    };
    expect(await skippedAfter(4)).toEqual([]);
    expect((await skippedAfter(4)).sort()).toEqual(['extract', 'pair', 'totals']);
    expect(await skippedAfter(5)).toEqual([]);
    expect((await skippedAfter(5, `${TOTALS}, total`)).sort()).toEqual(['extract', 'pair']);
  });

  it('reads Parquet, and leaves out hidden files', async () => {
    const script =
      "import pyarrow, pyarrow.parquet\ndef write(out):\n for i in (1, 2): pyarrow.parquet.write_table(pyarrow.table({'n': [i]}), out / f'{i}.parquet')\n (out / '.draft').write_text('x')";
    const tasks = {
      extract: { run: { python: 'write.py#write' }, output: { files: '/written-parquet' } },
      sum: query('select sum(n)::int as n from input', { input: { files: 'extract' }, output: { table: 'written_sum' } }),
    };
    expect(await notes(tasks, { files: { 'write.py': script } })).toContain('hidden files, which are not read: 1, such as extract/.draft');
    expect(await sql('from written_sum')).toEqual([[3]]);
  });

  it('is advised to a query that reads that task, or its destination', async () => {
    const files = { 'write.py': "def write(out): (out / 'a.csv').write_text('n\\n1\\n')" };
    const extract = { run: { python: 'write.py#write' }, output: { files: '/written-advice' } };
    const advice = 'To read the files that it has written, add "input": { "files": "extract" }';
    const sum = query('select sum(n) from extract', { result: true });
    expect(await notes({ extract, sum }, { files })).toContain(`extract has returned no rows. ${advice}`);
    expect((await fail({ extract: writes('true', '/written-advice'), sum })).message).toContain(advice);
    const old = query("from '/written-advice'", { result: true });
    expect(await notes({ extract, old }, { files })).toContain('for the new files, read { "files": "extract" }');
  });

  it.each(["'extract/a.csv'", "read_csv('extract/a.csv')"])('is advised to a query from %s, which names a sent file', async (table) => {
    const tasks = { extract: writes('echo 2 > a.csv', '/written-sent'), rows: query(`from ${table}`, { result: true }) };
    const advice = 'To read the files that it has written, add "input": { "files": "extract/a.csv" }';
    expect(await notes(tasks, { files: { 'extract/a.csv': 'n\n1\n' } })).toContain(advice);
    const failing = await start(tasks);
    await failureOf(failing);
    expect((await progressOf(failing)).warnings).toEqual([expect.stringContaining(advice)]);
  });

  it('divides large files among instances and stages', async () => {
    const tasks = {
      extract: writes('for i in 1 2 3; do (echo n; seq 3000000) > $i.csv; done', '/written-large'),
      counts: query('select count(distinct n)::int as kinds, count(*)::int as n from input', { input: { files: 'extract' }, result: true }),
    };
    const handle = await start(tasks);
    expect((await resultOf(handle)).values!.counts).toEqual([{ kinds: 3_000_000, n: 9_000_000 }]);
    expect(Object.keys((await progressOf(handle)).tasks)).toContain('counts.s1');
  });

  it.each([
    ['extract/*.parquet', SCRIPT, 'no file matches extract/*.parquet; extract has written _SUCCESS, city=Bern/a.csv.gz, '],
    ['extract', SCRIPT, 'have several formats (csv, json)'],
    ['extract', 'mkdir _delta_log; touch _delta_log/0.json a.parquet', 'has files of the Delta table extract/'],
    ['missing/a.csv', SCRIPT, 'there is no task "missing"'],
    ['/written', SCRIPT, 'to read or write a table, use "path"'],
  ])('fails for %s', async (files, script, reason) => {
    const tasks = { extract: writes(script, '/written-bad'), rows: query('from input', { input: { files }, result: true }) };
    expect((await fail(tasks)).message).toContain(reason);
  });

  it('in a trial, gets the formats and partitions of the files of another trial', async () => {
    const first = await start({ extract: extract('/written-tried') }, { name: 'tried-writer', trial: true });
    await resultOf(first);
    const totals = query(TOTALS, { input: '/written-tried/city=*/*', inputs: { rates: '/written-tried/rate.json' }, result: true });
    const { values } = await run({ totals }, { name: 'tried-reader', trial: true, readsTrials: [(await first.describe()).runId] });
    expect(values!.totals).toEqual(totalsOf(4));
  });

  it('in a trial, gets the partitions of the objects of another trial', async () => {
    await pipelines(() => test).succeed('oss', 'mb', 'tried');
    const write = (n: number) => query(`select ${n} as n`, { output: { path: 'oss://tried/sales/city=Ulm', format: 'parquet' } });
    await run({ write: write(1) });
    const first = await start({ write: write(2) }, { trial: true });
    await resultOf(first);
    const read = query('select city, n from input', { input: 'oss://tried/sales/', result: true });
    const { values } = await run({ read }, { trial: true, readsTrials: [(await first.describe()).runId] });
    expect(values!.read).toEqual([{ city: 'Ulm', n: 2 }]);
  });
});

it('a node fetches a named input once, and again after a program has changed it', async () => {
  await put('/shared/w', 'weights');
  const inputs = { model: { files: '/shared/w' } };
  expect((await fail({ t: { run: sh('cd $FEITIAN_INPUT_MODEL; chmod +w w; echo x >> w'), inputs } })).message).toContain(
    'has changed the input model/w',
  );
  await run({ t: { run: sh('cd $FEITIAN_INPUT_MODEL; echo $(cat w) $(ls -i w)'), inputs, instances: 8, output: '/shared-seen' } });
  const seen = new Set(await outputLines(test.pangu, '/shared-seen'));
  expect(seen.size).toBeLessThanOrEqual(2);
  for (const line of seen) expect(line).toMatch(/^weights \d+ w$/);
});

it.each([
  ['one name in two instances', 'echo > a', 'has the name "a" twice'],
  ['a name as a file and a directory', '[ $FEITIAN_INSTANCE = 0 ] && echo > a || { mkdir a; echo > a/b; }', 'as a file and as a directory'],
  ['a link', 'ln -s "$OLDPWD" a', 'links are not followed'],
  ['a pipe', 'mkfifo a', 'not a regular file'],
  ['a file past the limit', 'dd if=/dev/null of=a bs=1048576 seek=300000', 'at most 200'],
])('an output with %s publishes nothing', async (_, script, message) => {
  expect((await fail({ t: writes(script, '/refused', { instances: 2 }) })).message).toContain(message);
  expect(await exists('/refused')).toBe(false);
});

it('files that no job has written are never replaced, also if they come while the job runs', async () => {
  const calls = callLog();
  await run({ t: writes('mkdir sub; echo > sub/a', '/mine') });
  const failing = fail({ t: writes('echo >> $CALLS; while [ -e $CALLS ]; do sleep 0.1; done', '/mine', { env: calls.env }) });
  await expect.poll(calls.all).toHaveLength(1);
  await put('/mine/sub/notes', 'mine');
  await rm(calls.path);
  expect(await failing).toMatchObject({ type: 'OutputExists' });
  expect((await fail({ t: writes('true', '/mine') })).message).toContain('/mine/sub/notes is not the output of a job');
  expect(await readAll('/mine')).toEqual({ 'sub/a': '\n', 'sub/notes': 'mine' });
});

it('the files of a task are kept when a later one fails, and the page of the job shows them', async () => {
  const tasks = (script: string) => ({
    train: writes("echo '<svg/>' > '<b>.svg'", '/kept', { cache: true }),
    use: { run: sh(script), inputs: { model: { files: 'train' } }, retry: { maxAttempts: 1 } },
  });
  await fail(tasks('false'));
  const handle = await start(tasks('grep svg $FEITIAN_INPUT_MODEL/*'));
  expect((await handle.result()).tasks.train.skipped).toBe(1);
  expect(await readAll('/kept')).toEqual({ '<b>.svg': '<svg/>\n' });
  const page = await (await fetch(`${test.cluster.info.pages}/job?id=${handle.workflowId}&section=files`)).text();
  expect(page).toContain(`data:image/svg+xml;base64,${btoa('<svg/>\n')}`);
  expect(page).not.toContain('<b>');
});

it('a command for each file loses only the damaged one', async () => {
  await putAll('/each', { a: 'picture a', b: 'damaged', c: 'picture c' });
  expect(
    await notes({
      t: { run: { command: ['grep', 'picture'] }, input: { path: '/each', format: 'file' }, mayFail: 1, output: '/each-out' },
    }),
  ).toMatch(/rejected 1 file.*\n.*\/each\/b: exit code 1/);
  expect(await outputLines(test.pangu, '/each-out')).toEqual(['picture a', 'picture c']);
});

it.each([{ python: 'f.py#f' }, { typescript: 'f.mjs#f' }])('%o loses only the bad rows of a table', async (program) => {
  const files = {
    'f.py': "def f(table):\n for n in table['n'].to_pylist():\n  yield {'n': n}\n  assert n % 50000 != 7",
    'f.mjs': "export function* f(rows) { for (const row of rows) { yield row; if (row.n % 50000 === 7) throw new Error('no'); } }",
  };
  const tasks = (mayFail: string) => ({
    all: query('from range(150000) t(n)'),
    f: { run: program, input: 'all', batches: 40_000, mayFail },
    sum: query('select sum(n) as n from f', { result: true }),
    lost: query('select row from f.rejected', { result: true }),
  });
  const { values } = await run(tasks('1%'), { files });
  expect(values).toEqual({ sum: [{ n: 75_000 * 149_999 - 150_021 }], lost: [7, 50_007, 100_007].map((n) => ({ row: `{"n":${n}}` })) });
  expect((await fail(tasks('0.001%'), { files })).message).toContain('3 rows failed, but "mayFail" allows 1');
});

it('a pipeline hands files from step to step', async () => {
  const { write, succeed } = pipelines(() => test);
  await putAll('/piped/in', { a: 'a', b: 'bad' });
  await write('shout.py', SHOUT_FILES['shout.py']);
  const code = `import { command, files, python } from 'feitian/pipeline';
    export async function loud() {
      const step = python('shout.py#shout', { input: files('/piped/in'), batches: 2, mayFail: 1, env: ${JSON.stringify(callLog().env)}, output: { files: '/piped/out' } });
      const copy = (to, inputs) => command(['sh', '-c', 'cat $FEITIAN_INPUT_LOUD/a $FEITIAN_INPUT_LOST > $FEITIAN_OUT/all'], { inputs, output: { files: to } });
      const inputs = { loud: step.files(), lost: step.rejected() };
      await copy('/piped/same-job', inputs);
      await copy('/piped/next-job', inputs);
    }`;
  await succeed('pipeline', 'run', await write('loud.ts', code));
  for (const directory of ['same-job', 'next-job'])
    expect((await readAll(`/piped/${directory}`)).all).toMatch(/^Aname,row,error\nb,,.*unreadable/);
});

it('a program saves its checkpoint while the whole cluster stops', async () => {
  const calls = callLog();
  const script =
    "cd $FEITIAN_CHECKPOINT; cat state && exit; trap 'sleep 2; echo saved > new; mv new state; exit' TERM; echo >> $CALLS; [ $FEITIAN_ATTEMPT != 1 ] || sleep 600";
  const { workflowId } = await start({ t: { run: sh(script), env: calls.env, output: '/after-stop' } });
  await expect.poll(calls.all).toHaveLength(1);
  await test.stop();
  test = await openCluster({ dir: test.dir, nodes: 2, cpuPerNode: 1 });
  await test.temporal.workflow.result(workflowId);
  expect(await outputLines(test.pangu, '/after-stop')).toEqual(['saved']);
});
