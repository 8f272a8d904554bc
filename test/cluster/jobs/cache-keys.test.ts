/** With `cache.by`, only new and changed keys reach a function, and its table is that of a run from nothing. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { failureOf, openCluster, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';
import { describeCallCache } from './call-cache.suite.ts';
import { expected, RUNS, textsOf, wordsJob } from './words-job.ts';

let test: TestCluster;
const { run, start, fail, notes, put } = shortJobs(() => test);
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 2, memoryMiBPerNode: 4_096 });
});
afterAll(() => test?.stop());

describe.each(RUNS)('%o', (program) => {
  it('gets all rows of each new or changed key in one call, and no others', async () => {
    const job = wordsJob(() => test, program);
    const texts = textsOf({ 1: ['a b'], 2: ['c', 'd', 'e', 'f', 'g'], 3: [''], 4: ['h'], 5: ['i', 'i'] });
    await job.write(texts);
    await run(job.tasks(), job.more());
    expect([await job.table(), job.calls.takeNew()]).toEqual([expected(texts), ['1', '2', '3', '4', '5']]);

    texts.set(5, ['i']).set(6, ['j']).delete(1);
    await job.write(texts, (rows) => rows.reverse());
    expect(await notes(job.tasks(), job.more())).toContain('in.json changed; 3 of 5 keys skipped: unchanged');
    expect([await job.table(), job.calls.takeNew()]).toEqual([expected(texts), ['5', '6']]);

    expect((await run(job.tasks(), job.more())).tasks.words!.skipped).toBe(1);
    texts.delete(2);
    await job.write(texts);
    await run(job.tasks({ output: { path: `/${job.name}/out`, format: 'csv' }, result: true }), job.more()).then(({ values }) =>
      expect(values!.words!.map(({ id, word, n }) => `${id} ${word} ${n}`).sort()).toEqual(expected(texts)),
    );
    expect(job.calls.takeNew()).toEqual([]);

    await run(job.tasks(), job.more('!'));
    expect([await job.table(), job.calls.takeNew()]).toEqual([expected(texts, '!'), ['3', '4', '5', '6']]);
  });

  it('tries rejected keys again, and counts a share of all keys', async () => {
    const job = wordsJob(() => test, program);
    const texts = textsOf({ 1: ['a'], 2: ['b', 'c'], 3: ['d'], 4: ['e'] });
    const tasks = { ...job.tasks({ mayFail: '25%' }), bad: query('select name from words.rejected', { result: true }) };
    await job.write(texts);
    const allow = job.refuse(2);
    for (const called of [['1', '3', '4'], []]) {
      const { values, warnings } = await run(tasks, job.more());
      expect([values!.bad, job.calls.takeNew()]).toEqual([[{ name: "{'id': 2}" }], called]);
      expect(warnings).toEqual([expect.stringContaining('words: rejected 1 key')]);
    }
    allow();
    expect((await run(tasks, job.more())).values!.bad).toEqual([]);
    expect([await job.table(), job.calls.takeNew()]).toEqual([expected(texts), ['2']]);
  });
});

const FUNCTIONS = {
  'f.py': `import pyarrow as pa
def same(table): return table
def frame(table): return table.to_pandas()
def nothing(table): return None
def shift(table): return [{'id': id ^ 1} for id in table['id'].to_pylist()]
def floats(table): return table.set_column(0, 'id', table['id'].cast(pa.float64(), safe=False))
def lose(table): return table.drop_columns('id')
def vary(table): return [{'id': row['id'], row['name']: row['id'] if row['id'] % 2 else row['id'] + .5} for row in table.to_pylist()]`,
  'f.mjs':
    'export const same = (rows) => rows; export const rate = (rows, { rates }) => rows.map(({ id }) => ({ id, type: typeof rates[0].rate })); export const floats = (rows) => rows.map(({ id }) => ({ id: Number(id) })); export const shift = (rows) => rows.map(({ id }) => ({ id: Number(id) ^ 1 }));',
};
const through = (name: string, rows: string, more: object = {}) => ({
  rows: query(rows),
  f: {
    run: { [name.includes('.py') ? 'python' : 'typescript']: name },
    input: 'rows',
    batches: 1,
    cache: { by: ['id'] },
    result: true,
    ...(name === 'f.py#frame' && { requirements: ['pandas'] }),
    ...more,
  },
});
const sorted = (rows: object[] | undefined): string[] => rows!.map((row) => JSON.stringify(row)).sort();

it.each([
  ['f.py#shift', {}, 'a row with id = 1, but with "cache.by" it needs a key of its batch'],
  ['f.mjs#shift', { mayFail: 5 }, 'a row with id = 1, but with "cache.by" it needs a key of its batch'],
  ['f.py#lose', {}, 'a row without the column "id"'],
  ['f.py#same', { cache: { by: ['di'] } }, 'its input has no column "di"; the columns are id, x'],
  ['f.py#same', { cache: { by: ['x'] } }, 'the column "x" has the type DOUBLE'],
])('%s with %o fails', async (name, more, message) => {
  const tasks = through(name, 'select id, 1.5::double as x from range(2) t(id)', more);
  expect((await fail(tasks, { name: newId('bad'), files: FUNCTIONS })).message).toContain(message);
});

it.each(['f.py#floats', 'f.mjs#floats'])('%s may not round a key to another one of its batch', async (name) => {
  const tasks = through(name, `select ${2 ** 53} + range as id from range(2)`, { batches: 2 });
  expect((await fail(tasks, { name: newId('round'), files: FUNCTIONS })).message).toContain('may have rounded it');
});

it.each(['f.py#same', 'f.py#frame', 'f.mjs#same'])(
  '%s keeps keys of each type apart, also nulls and texts that look alike',
  async (name) => {
    const rowsWith = (value: number) => `select *, if(id is null, ${value}, 0) as fields, [1.5, 2]::float[] as members from (values
    (1, 'NULL', date '2026-01-01', timestamp '2026-01-01 10:00:00.123', 1.50, uuid '00000000-0000-0000-0000-000000000001', true),
    (1, null, '2026-01-01', '2026-01-01 10:00:00.123', 1.50, '00000000-0000-0000-0000-000000000001', true),
    (null, ' a'', ''b', null, null, null, null, null)) t(id, key, "a day", "at", price, u, is_known)`;
    const [by, more] = [['ID', 'key', 'a day', 'at', 'price', 'u', 'is_known'], { name: newId('types'), files: FUNCTIONS }];
    await run(through(name, rowsWith(1), { cache: { by }, batches: 5 }), more);
    const handle = await start(
      { ...through(name, rowsWith(2), { cache: { by }, batches: 5 }), direct: query('from rows', { result: true }) },
      more,
    );
    const { values } = await resultOf(handle);
    expect(sorted(values!.f)).toEqual(sorted(values!.direct));
    expect((await progressOf(handle)).notes!.join()).toContain('2 of 3 keys skipped');
  },
);

it('calls all keys again for other types of a named input', async () => {
  const more = { name: newId('rate'), files: FUNCTIONS };
  await put('/rates.csv', 'rate\n1\n');
  const typeWith = async (rate: string) =>
    (await run(through('f.mjs#rate', 'select 1 as id', { inputs: { rates: '/rates.csv' }, types: { rates: { rate } } }), more)).values!
      .f![0]!.type;
  expect([await typeWith('DOUBLE'), await typeWith('VARCHAR')]).toEqual(['number', 'string']);
});

it('merges the columns of old and new rows, and takes inputs and outputs without rows', async () => {
  const more = { name: newId('vary'), files: FUNCTIONS };
  const rowsOf = async (name: string, where: string) =>
    sorted((await run(through(name, `from (values (1, 'a'), (2, 'a'), (3, 'b')) t(id, name) where ${where}`), more)).values!.f);
  expect(await rowsOf('f.py#vary', 'id = 1')).toEqual(['{"id":1,"a":1}']);
  expect(await rowsOf('f.py#vary', 'true')).toEqual(['{"id":1,"a":1,"b":null}', '{"id":2,"a":2.5,"b":null}', '{"id":3,"a":null,"b":3}']);
  expect(await rowsOf('f.py#vary', 'false')).toEqual([]);
  for (const where of ['id = 1', 'true']) expect(await rowsOf('f.py#nothing', where)).toEqual([]);
});

it('goes on from the calls of a failed run, and shows them to job logs, job debug and job plan', async () => {
  const job = wordsJob(() => test, RUNS[1]!);
  const tasks = job.tasks({ batches: 1, atOnce: 1, retry: { maxAttempts: 1 } });
  const texts = textsOf({ 1: ['a'], 2: ['b'], 3: ['c'], 4: ['d'] });
  await job.write(texts);
  const allow = job.refuse(3);
  const failed = await start(tasks, job.more());
  await failureOf(failed);
  expect(job.calls.takeNew()).toEqual(['1', '2']);
  expect((await feitian(['job', 'logs', failed.workflowId, '--task', 'words', '--dir', test.dir])).stdout).toContain('Error: refused');
  const project = mkdtempSync(join(test.dir, 'project-'));
  writeFileSync(join(project, 'words.mjs'), 'export function words([{ id, text }]) { throw new Error("got " + id + text); }');
  const debugged = await feitian(['job', 'debug', failed.workflowId, 'words', '--no-debugger', '--project', project, '--dir', test.dir]);
  expect(debugged.stderr).toContain('got 3c');
  allow();
  await run(tasks, job.more('', { retryOf: (await failed.describe()).runId }));
  expect([await job.table(), job.calls.takeNew()]).toEqual([expected(texts), ['3', '4']]);

  const planOf = async (mark: string): Promise<string> => {
    const file = join(test.dir, 'words.json');
    writeFileSync(file, JSON.stringify({ ...job.more(mark), tasks: job.tasks({ input: { table: job.name }, output: undefined }) }));
    return (await feitian(['job', 'plan', file, '--dir', test.dir])).stdout;
  };
  expect(await planOf('!')).toContain('4 of 4 keys would run');
});

it('job debug repeats a call of a first run that has failed at once, and no note names a stage', async () => {
  const job = wordsJob(() => test, RUNS[1]!);
  await job.write(textsOf({ 1: ['a'] }));
  const allow = job.refuse(1);
  const failed = await start(job.tasks({ retry: { maxAttempts: 1 } }), job.more());
  await failureOf(failed);
  const project = mkdtempSync(join(test.dir, 'project-'));
  writeFileSync(join(project, 'words.mjs'), 'export const words = (rows) => rows;');
  const debugged = await feitian(['job', 'debug', failed.workflowId, 'words', '--no-debugger', '--project', project, '--dir', test.dir]);
  expect(debugged.stdout + debugged.stderr).toContain('returned 1 row');
  allow();
  expect(await notes(job.tasks(), job.more())).not.toMatch(/^words\.\w+:/m);
});

describeCallCache(() => test);
