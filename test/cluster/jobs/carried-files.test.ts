/** After few changes, a task with `cache.by` writes only their rows: to its own table, and to its SQL table. All readers still see the whole table. */
import { createHash } from 'node:crypto';
import { userInfo } from 'node:os';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { failureOf, openCluster, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { fileJobs } from '../../helpers/file-jobs.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

let test: TestCluster;
const { run, start, put, sql } = shortJobs(() => test);
const { callLog } = fileJobs(() => test);
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 2, memoryMiBPerNode: 4_096 });
});
afterAll(() => test?.stop());

const KEYS = 600;
const FILES = {
  // A key gives `n % 3` rows of 30 KB that don't compress. `late` has only zeros at first.
  'f.py': `import os
def widen(table):
    rows = table.to_pylist()
    with open(os.environ['CALLS'], 'a') as log: log.writelines(f"{row['id']}\\n" for row in rows)
    return [{**row, 'part': part, 'late': int(row['id'] == ${KEYS}), 'data': os.urandom(30_000)} for row in rows for part in range(row['n'] % 3)]
def narrow(table): return table.select(['id', 'n', 'part'])`,
  'f.mjs': 'export const narrow = (rows) => rows.map(({ id, n, part }) => ({ id, n, part }));',
};
const digestOf = (table: string): string =>
  `select md5(string_agg(line, ',' order by line)) as digest from (select concat_ws(' ', ifnull(id, -1), n, part) as line from ${table})`;

/** -1 stands for the key null. */
function wideJob() {
  const [calls, name] = [callLog(), `t${newId()}`];
  const values = new Map(Array.from({ length: KEYS }, (_, i) => [i - 1, i + 1]));
  const lines = () => [...values].flatMap(([id, n]) => Array.from({ length: n % 3 }, (_, part) => `${id} ${n} ${part}`)).sort();
  const expected = () => createHash('md5').update(lines().join(',')).digest('hex');
  const wide = { run: { python: 'f.py#widen' }, input: `/${name}.json`, batches: 50, cache: { by: ['id'] }, env: calls.env };
  return {
    name,
    values,
    expected,
    // The command promotes as this user, whose kept outputs the next run must read.
    more: { name, files: FILES, user: userInfo().username },
    calls: () => calls.takeNew().map((id) => (id === 'None' ? -1 : Number(id))),
    write: () => put(`/${name}.json`, [...values].map(([id, n]) => `${JSON.stringify({ id: id < 0 ? null : id, n })}\n`).join('')),
    tasks: (others: object = {}) => ({
      wide: { ...wide, output: { table: name }, checks: { rowsMin: lines().length, rowsMax: lines().length } },
      seen: query(digestOf('wide'), { result: true }),
      ...others,
    }),
    published: async () => (await sql(digestOf(name)))[0]![0],
  };
}

const storedBytes = async (path = '/'): Promise<number> => (await test.pangu.usage(path)).storedBytes;
const job = (...args: string[]) => feitian(['job', ...args, '--dir', test.dir]);

it('adds little to the disks, and gives all rows to queries, functions and checks', async () => {
  const wide = wideJob();
  await wide.write();
  await run(wide.tasks(), wide.more);
  const tableBytes = await storedBytes('/.odps/tables');
  wide.calls();
  const readers = {
    python: { run: { python: 'f.py#narrow' }, input: 'wide', batches: 100 },
    whole: { run: { python: 'f.py#narrow' }, input: 'wide' },
    script: { run: { typescript: 'f.mjs#narrow' }, input: 'wide', batches: 100 },
    all: query(['python', 'whole', 'script'].map(digestOf).join(' union all '), { result: true }),
  };

  for (const [round, edit] of [
    () => wide.values.set(-1, 5).set(7, 3).set(KEYS, 2).delete(9),
    () => wide.values.delete(11),
    () => wide.values.set(KEYS + 1, 1),
    () => wide.values.set(7, 9).set(9, 11),
  ].entries()) {
    edit();
    await wide.write();
    const before = await storedBytes();
    const { values, tasks } = await run(wide.tasks(readers), wide.more);
    expect([...values!.all!, ...values!.seen!, { digest: await wide.published() }]).toEqual(Array(5).fill({ digest: wide.expected() }));
    expect(wide.calls()).toEqual([[KEYS, 7, -1], [], [KEYS + 1], []][round]);
    // A lookup fetches only the cache's own columns.
    expect(tasks['wide.hits']?.bytesIn ?? 0).toBeLessThan(tableBytes / 50);
    expect(tasks.wide!.skipped ?? 0).toBe(0);
    // A new row is in the SQL table, in the task's own table and in the call cache.
    expect((await storedBytes()) - before).toBeLessThan(tableBytes / 40);
  }

  // Another destination loads all rows, through their deletion vectors.
  const { wide: task } = wide.tasks();
  await run({ wide: { ...task, output: { table: `${wide.name}_copy` } } }, wide.more);
  expect([(await sql(digestOf(`${wide.name}_copy`)))[0]![0], wide.calls()]).toEqual([wide.expected(), []]);
}, 600_000);

it('takes all keys from the call cache if a carried file is gone, and fills a table whose key has another type', async () => {
  const wide = wideJob();
  await sql(`create table ${wide.name} (id double, n bigint, part bigint, late bigint, data blob)`);
  const published = async () => (await sql(digestOf(`(select * replace (id::int as id) from ${wide.name})`)))[0]![0];
  for (const n of [1, 2]) {
    wide.values.set(3, n);
    await wide.write();
    await run(wide.tasks(), wide.more);
    expect([await published(), wide.calls().length]).toEqual([wide.expected(), n === 1 ? KEYS : 1]);
  }
  const [vector] = await test.pangu.glob(`/.fuxi/kept/*/${wide.name}/*/*.dv`);
  await test.pangu.rm(vector!.path.replace(/(\/\d+\.\d+)\.[^/]+$/, '$1'), { skipTrash: true });
  await run(wide.tasks(), wide.more);
  expect([await published(), wide.calls().length]).toEqual([wide.expected(), 0]);
}, 600_000);

it('generated edits of the input and of the table, with failures, trials and undo, give the rows of a plain loop', async () => {
  const { int: below } = seededRandom(RUN_SEED);
  const wide = wideJob();
  const paid = new Set<string>();
  for (let round = 0, rounds = seeds(40, 8); round < rounds; round++) {
    // Many edits exceed the share that a file may have deleted, or that is carried at all.
    for (let edits = [0, 1, 5, 20, 90, 200][below(6)]!; edits > 0; edits--) {
      const id = below(KEYS + 50) - 1;
      below(5) === 0 ? wide.values.delete(id) : wide.values.set(id, below(2) === 0 ? id + 2 : below(1_000));
    }
    await wide.write();
    const event = round === 0 ? 'run' : ['run', 'run', 'run', 'edit', 'retry', 'trial', 'promote', 'undo'][below(8)]!;
    const seen = `round ${round}: ${event}`;
    if (event === 'edit') await sql(`update ${wide.name} set n = -n where id % 50 = ${below(50)}`);
    const before = round > 0 && (await wide.published());
    const tasks = wide.tasks({
      last: query(`select if(fails > 0, error('no'), 0) as ok from seen, '/${wide.name}.csv'`, { result: true }),
    });
    let more: object = event === 'trial' || event === 'promote' ? { trial: true } : {};
    if (event === 'retry') {
      await put(`/${wide.name}.csv`, 'fails\n1\n');
      const failed = await start(tasks, wide.more);
      await failureOf(failed);
      more = { retryOf: (await failed.describe()).runId };
    }
    await put(`/${wide.name}.csv`, 'fails\n0\n');
    const handle = await start(tasks, { ...wide.more, ...more });
    expect((await resultOf(handle)).values!.seen, seen).toEqual([{ digest: wide.expected() }]);
    const isUndone = event === 'undo' && before !== wide.expected();
    if (event === 'promote' || isUndone) expect(await job(event, handle.workflowId), seen).toMatchObject({ code: 0 });
    const changed = [...wide.values].flatMap(([id, n]) => (paid.has(`${id} ${n}`) ? [] : id));
    expect(wide.calls().sort(), seen).toEqual(changed.sort());
    expect(await wide.published(), seen).toBe(event === 'trial' || isUndone ? before : wide.expected());
    for (const [id, n] of wide.values) paid.add(`${id} ${n}`);
  }
}, 1_800_000);
