/** Small changes of a large table, beside a real Postgres. */
import { sql as statement } from 'drizzle-orm';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type OpenDatabase, openDatabase } from '../../../services/base/database.ts';
import { vectorAt } from '../../../services/base/deletion-vectors.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { odpsService } from '../../../services/odps/contract.ts';
import { readTables } from '../../../services/odps/store/read-tables.ts';
import { removeLeftovers } from '../../../services/odps/store/remove-leftovers.ts';
import { openCluster, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import { type OutsideDatabase, startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { lacks } from '../../helpers/requirements.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

vi.setConfig({ testTimeout: 900_000 });

let test: TestCluster;
let peer: OutsideDatabase;
let catalogue: OpenDatabase;
beforeAll(async () => {
  test = await openCluster({ nodes: 2, cpuPerNode: 4, memoryMiBPerNode: 4096 });
  peer = await startOutsideDatabase('postgres');
  catalogue = openDatabase(test.cluster.info.postgres.url);
});
afterAll(async () => {
  await catalogue?.close();
  await Promise.all([test?.stop(), peer?.stop()]);
});

const { start, run, sql } = shortJobs(() => test);
const { answer } = jobCommand(() => test);
const stored = async (name: string) => (await readTables(catalogue.db, [name]))[0]!;
const vectorsOf = async (name: string) => (await stored(name)).files.filter(({ path }) => vectorAt(path));
const compact = (table: string) => test.kuafu.service(odpsService, 'nuwa://local/odps/').compact({ table }, { timeoutMs: 300_000 });
const rowsOf = (series: string, v: number | string): string =>
  `select i::int as id, (${v})::int as v, md5(i::text) as text from generate_series(${series}) as s(i)`;
const merge = (table: string, rows: string, more = {}) => ({ rows: query(rows, { output: { table, key: ['id'] }, ...more }) });
const digestOf = (table: string): string =>
  `select count(*) || ' ' || sum(id::bigint * (v + 1)) || ' ' || sum(ascii(text)) as digest from ${table}`;

async function mergeInPeer(table: string, rows: string): Promise<string> {
  await peer.query(`insert into ${table} ${rows} on conflict (id) do update set v = excluded.v`);
  return peerDigest(table);
}
const peerDigest = async (table: string) => ((await peer.query(digestOf(table))) as { digest: string }[])[0]!.digest;

async function create(table: string, count: number): Promise<void> {
  await peer.query(`create table ${table} (id int primary key, v int, text text)`);
  await Promise.all([mergeInPeer(table, rowsOf(`1, ${count}`, 0)), run(merge(table, rowsOf(`1, ${count}`, 0)))]);
}

const files = { 'same.py': 'def same(input):\n    return input\n', 'same.ts': 'export const same = (rows) => rows;\n' };

async function expectInEachReader(table: string): Promise<void> {
  const [input, parts] = [{ table }, { batches: 5_000, instances: 3 }];
  const readers = {
    plain: query(`from ${table}`),
    command: { run: sh('cat', { stdin: 'json', stdout: 'json' }), input },
    typescript: { run: { typescript: 'same.ts#same' }, input, ...parts },
    ...(!lacks('python3') && { python: { run: { python: 'same.py#same' }, input, ...parts } }),
  };
  const digests = Object.keys(readers).map((name) => [`${name}_digest`, query(digestOf(`"${name}"`), { result: true })]);
  const { values } = await run({ ...readers, ...Object.fromEntries(digests) }, { name: 'readers', files });
  const digest = await peerDigest(table);
  expect(values).toEqual(Object.fromEntries(digests.map(([name]) => [name, [{ digest }]])));
}

it('seeded merges, statements, compactions, undos and kills give the rows of Postgres, in each reader and version', async () => {
  const [random, count, versions] = [seededRandom(RUN_SEED), 130_000, new Map<number, string>()];
  const some = (version = random.int(3)): string =>
    rowsOf(`${1 + random.int(50)}, ${count + 500}, ${[7, 40, 3_000][random.int(3)]}`, version);
  const where = (): string => `where id % ${[8, 100, 9_000][random.int(3)]} = ${random.int(8)}`;
  const inBoth = (text: string) => Promise.all([sql(text), peer.query(text)]);
  const actions: Record<string, (rows: string) => Promise<unknown>> = {
    async merge(rows) {
      const checks = { sql: `from (${digestOf('t')}) where digest <> '${await mergeInPeer('t', rows)}'` };
      await run(merge('t', rows, { checks }));
    },
    update: () => inBoth(`update t set v = v + 1 ${where()}`),
    delete: () => inBoth(`delete from t ${where()}`),
    statement: (rows) =>
      inBoth(`merge into t using (${rows}) s on t.id = s.id when matched and s.id % 5 = 0 then delete
        when matched then update set v = s.v when not matched then insert values (s.id, s.v, s.text)`),
    async undo(rows) {
      const job = await start(merge('t', rows));
      await resultOf(job);
      await compact('t');
      await answer('undo', job.workflowId);
    },
    async trial(rows) {
      const job = await start(merge('t', rows), { trial: true });
      await resultOf(job);
      expect(await sql(digestOf(`t at (version => '${(await job.describe()).runId}')`))).toEqual([[await mergeInPeer('t', rows)]]);
      await compact('t');
      await answer('promote', job.workflowId);
    },
    async kill(rows) {
      const job = await start(merge('t', rows));
      await eventually(async () => expect(['publishing', 'done']).toContain((await progressOf(job)).phase));
      await test.cluster.kill('masters');
      await Promise.all([resultOf(job), mergeInPeer('t', rows)]);
      await eventually(() => sql('select 1'));
    },
  };

  await create('t', count);
  const names = Object.keys(actions);
  for (const [step, name] of [...names, ...Array.from({ length: seeds(14, 4) }, () => names[random.int(names.length - 1)]!)].entries()) {
    // A merge that changes no value needs no vector.
    await actions[name]!(step === 0 ? some(1) : some());
    const digest = await peerDigest('t');
    expect(await sql(digestOf('t')), `step ${step}: ${name}`).toEqual([[digest]]);
    versions.set((await stored('t')).version, digest);
    if (step === 0) expect(await vectorsOf('t')).toHaveLength(1);
    if (step % 10 === 0) await expectInEachReader('t');
  }
  for (const [version, digest] of versions) expect(await sql(digestOf(`t at (version => ${version})`))).toEqual([[digest]]);
  await catalogue.db.execute(statement`delete from odps.pins`);
  await removeLeftovers(catalogue.db, test.pangu, Date.now() + 3 * DAY_MS);
  await expectInEachReader('t');
});

it('a compaction in tasks, and a merge that changes no value, leave readers fresh and trials valid', async () => {
  await create('large', 700_000);
  // Each merge has another query, so the rows that it keeps would count as leftovers.
  const change = async (rows: string) => Promise.all([run(merge('large', rows), { acceptRows: ['rows'] }), mergeInPeer('large', rows)]);
  const [{ tasks }] = await change(rowsOf('1, 700000, 8', 1));
  expect(tasks['rows.merge']).toMatchObject({ recordsOut: 0, bytesOut: 0 });
  // Keeps the compaction back until the readers have run.
  const hold = `/.odps/tables/holds/${(await stored('large')).id}/test`;
  await catalogue.db.execute(statement`insert into odps.pending_files (path, writer, renewed_at) values (${hold}, 'test', 'infinity')`);
  await change(rowsOf('2, 700000, 8', 2));
  const reader = (table: string) => ({ digest: query(digestOf('large'), { output: { table } }) });
  await run(reader('total'), { name: 'total' });
  expect(await sql('from total')).toEqual([[await peerDigest('large')]]);
  const trial = await start(reader('tried'), { name: 'tried', trial: true });
  await resultOf(trial);

  await catalogue.db.execute(statement`delete from odps.pending_files where path = ${hold}`);
  await eventually(async () => expect(await vectorsOf('large')).toEqual([]), 300_000);
  const { version } = await stored('large');
  await change(rowsOf('1, 700000, 800', 1));
  await sql(`merge into large using (${rowsOf('3, 700000, 80000', 0)}) s on large.id = s.id when matched then update set v = s.v`);
  expect([(await stored('large')).version, await sql(digestOf('large'))]).toEqual([version, await sql('from total')]);
  const freshness = async () => (await lineageClient(test.kuafu, 'local').recordsOfJob({ job: 'total' })).records[0]!.freshness;
  expect(await freshness()).toBe('fresh');
  expect((await run(reader('total'), { name: 'total' })).tasks.digest).toMatchObject({ skipped: 1 });
  await answer('promote', trial.workflowId);

  const changed = await start(merge('large', rowsOf('1, 700000, 800', 'if(i = 699201, 5, 1)')), { trial: true });
  await resultOf(changed);
  expect(await answer('diff', changed.workflowId)).toMatchObject({
    outputs: [{ rows: { added: { count: 0 }, removed: { count: 0 }, changed: { count: 1 } } }],
  });
  await answer('promote', changed.workflowId);
  expect(await freshness()).toBe('stale');
});
