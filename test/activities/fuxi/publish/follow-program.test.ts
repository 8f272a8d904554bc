import { randomUUID } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { PublishRequest } from '../../../../activities/fuxi/publish/publish-job.ts';
import type { LoadProgram, TableDestination } from '../../../../services/fuxi/tables-contract.ts';
import { readHistory } from '../../../../services/odps/store/read-history.ts';
import { replacedRows } from '../../../../services/odps/store/replaced-rows.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { type PublishingUnderTest, startPublishing } from '../publishing-under-test.ts';

let jobs: PublishingUnderTest;
beforeAll(async () => {
  jobs = await startPublishing();
});
afterAll(() => jobs?.stop());

const TYPED: LoadProgram = { hash: 'query', isTyped: true };
const inferred = (hash: string): LoadProgram => ({ hash, isTyped: false });

async function prepare(destination: TableDestination, query: string, program = TYPED): Promise<PublishRequest> {
  const runId = randomUUID();
  const rows = { ...(await jobs.rowsOf(runId, [query])), program, isEmpty: query.endsWith('where false') || undefined };
  return { runId, publications: [], tables: [await jobs.loadRows(runId, destination, rows)] };
}

const run = async (table: string, query: string, program?: LoadProgram) => jobs.publish(await prepare({ table }, query, program));

/** The names and types of a query's columns, and its rows. */
const contentOf = async (query: string) => ({
  columns: (await jobs.ask(`describe select * from (${query})`)).rows.map(([name, type]) => `${name} ${type}`),
  rows: await jobs.linesOf(query),
});
const expectTable = async (table: string, query: string) => expect(await contentOf(`from ${table}`), query).toEqual(await contentOf(query));

test('a table, its view, its trials and its past versions equal their queries after seeded edits and undos', async () => {
  const random = seededRandom(RUN_SEED);
  const values = ['7', '5000000000', '1.25', "'x'", "date '2026-01-31'", '[1, 2]', "{'n': 1}", 'null::double'];
  function randomQuery(): string {
    const names = [random.int(2) ? 'a' : 'A', 'a_2', 'b', '"c d"'];
    const columns = Array.from(
      { length: 1 + random.int(4) },
      () => `${values[random.int(values.length)]} as ${names.splice(random.int(names.length), 1)}`,
    );
    return `select ${columns.join(', ')} where ${random.int(4) > 0}`;
  }
  const target = { location: 'seeded', partitions: [{}] };
  const versions = ['select 1 as a'];
  const undoable = [];
  await run('seeded', versions[0]!);
  await jobs.ask('create view seen as from seeded');
  for (let step = 0; step < 30; step++) {
    const undone = random.int(3) === 0 ? undoable.pop() : undefined;
    const query = undone?.query ?? (random.int(4) === 0 ? versions[random.int(versions.length)]! : randomQuery());
    if (undone) expect(await replacedRows.restore(jobs.db, target, undone.saved)).toBe('restored');
    else {
      const request = await prepare({ table: 'seeded' }, query, random.int(2) ? TYPED : inferred(query));
      await jobs.sqlTables.storeTrial(request.runId, ['seeded'], (await jobs.sqlTables.change(request.tables!)).change);
      await expectTable(`seeded at (version => '${request.runId}')`, query);
      const before = await replacedRows.inspect(jobs.db, target);
      await jobs.publish(request);
      undoable.push({ query: versions.at(-1)!, ...(await replacedRows.keep(jobs.db, target, before)) });
    }
    versions.push(query);
    await expectTable('seen', query);
  }
  for (const [i, query] of versions.entries()) await expectTable(`seeded at (version => ${i + 1})`, query);

  // Iceberg readers find columns by id.
  const all = (await readHistory(jobs.db, { name: 'seeded' }))!.columns.flatMap(({ columns }) => columns);
  for (const { id, name, type } of all) expect(all.find((column) => column.id === id)).toMatchObject({ name, type });
}, 120_000);

test('inferred columns stay until the program changes', async () => {
  await run('daily', 'select 1.5 as amount, 1 as extra', inferred('first'));
  await run('daily', 'select 2 as amount', inferred('first'));
  await expectTable('daily', 'select 2.0 as amount, null::int as extra');
  await expect(run('daily', 'select 2 as amount, 3 as other', inferred('first'))).rejects.toThrow('has no column other');
  // The changed program shows its columns only on its second day.
  await run('daily', 'select null as column0 where false', inferred('second'));
  await run('daily', 'select 2 as amount', inferred('second'));
  await expectTable('daily', 'select 2 as amount');
  await run('daily', 'select 2 as amount where false', inferred('third'));
  await run('daily', 'select 2.5 as amount', inferred('third'));
  await expectTable('daily', 'select 2.5 as amount');
});

test('a comment stays, and an alteration ends the following, also during a load', async () => {
  await run('edited', 'select 1 as a, 2 as b');
  await jobs.ask("comment on column edited.a is 'kept'");
  await run('edited', "select 'x' as a, 2 as b");
  expect(String(await jobs.linesOf('show create table edited'))).toContain("is 'kept'");
  const request = await prepare({ table: 'edited' }, "select 'y' as a");
  await jobs.ask('alter table edited alter b set default 5');
  await jobs.publish(request);
  await expectTable('edited', "select 'y' as a, 5 as b");
});

test('of concurrent loads with different columns, the last one stays', async () => {
  await run('raced', 'select 1 as a');
  const late = await prepare({ table: 'raced' }, "select 1 as a, 'x' as b");
  await run('raced', 'select 1 as a, 2 as b');
  await run('raced', 'select 1 as a');
  await jobs.publish(late);
  await expectTable('raced', "select 1 as a, 'x' as b");
  expect((await readHistory(jobs.db, { name: 'raced' }))!.columns.at(-1)!.columns.map(({ id }) => id)).toEqual([1, 3]);
});

test.each([
  ['new columns', {}, `select 2 as id, 2 as v, 3 as "a""b", 4 as c`, ['1 1 null null', '2 2 3 4']],
  ['a renamed column', {}, 'select 2 as id, 2 as w', ['1 1', '2 2']],
  ['a renamed column that would be added', { addsColumns: true, needsAllColumns: true }, 'select 2 as id, 2 as w', ['1 1', '2 2']],
  ['a dropped column', { needsAllColumns: true }, 'select 2 as id', ['1', '2']],
  ['a missing required column', {}, 'select 2 as v', ['1 1', 'null 2']],
  ['a null in a required column', {}, 'select null::int as id, 2 as v', ['1 1', 'null 2']],
  ['other types', {}, "select 'x' as id, 2.5::double as v", ['1 1', 'x 2.5']],
] as const)('the statement that is advised for %s makes the load fit', async (_, more, query, expected) => {
  await jobs.ask('create or replace table "order" (id int not null, v int)');
  await jobs.ask('insert into "order" values (1, 1)');
  const load = () => prepare({ table: 'order', append: true, ...more }, query);
  await jobs.ask(/run: ([^;]+)/.exec(await load().then(String, String))![1]!);
  await jobs.publish(await load());
  expect(await jobs.linesOf('from "order"')).toEqual(expected);
});

test('the migration finds the tables that jobs have created', async () => {
  await jobs.ask('create table old_declared (a int, b int)');
  await jobs.ask('create table old_selected as select 1 as a, 2 as b');
  const names = ['old_declared', 'old_selected', 'old_altered', 'old_loaded'];
  for (const name of [...names, ...names]) await run(name, 'select 1 as a, 2 as b');
  await jobs.ask('alter table old_altered alter a set default 0');
  await jobs.db.execute(sql`alter table odps.tables drop programs`);
  const directory = new URL('../../../../infra/migrations/', import.meta.url);
  const file = (await readdir(directory)).find((name) => name.endsWith('_table_programs.sql'))!;
  for (const statement of (await readFile(new URL(file, directory), 'utf8')).split('--> statement-breakpoint'))
    await jobs.db.execute(sql.raw(statement));
  for (const name of names) {
    await run(name, 'select 1 as a');
    expect(await jobs.linesOf(`from ${name}`), name).toEqual([name === 'old_loaded' ? '1' : '1 null']);
  }
});
