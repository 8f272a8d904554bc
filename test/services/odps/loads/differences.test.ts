/** Loads that become their difference, against a second table that gets each load whole. The test takes the part of the workflow. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { vectorAt } from '../../../../services/base/deletion-vectors.ts';
import { newId } from '../../../../services/base/ids.ts';
import type { Replacement } from '../../../../services/fuxi/differences-contract.ts';
import { readTables } from '../../../../services/odps/store/read-tables.ts';
import { doTableWork } from '../../../../services/odps/tasks/do-table-work.ts';
import type { TableWork } from '../../../../services/odps/tasks/table-work.ts';
import { writeTable } from '../../../../services/odps/tasks/write-relations.ts';
import { type PublishingUnderTest, startPublishing } from '../../../activities/fuxi/publishing-under-test.ts';
import { DISTINCT_VALUES } from '../../../helpers/distinct-values.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';

const timeout = 300_000;

let jobs: PublishingUnderTest;
let duckDb: DuckDBInstance;
beforeAll(async () => {
  jobs = await startPublishing();
  duckDb = await DuckDBInstance.create();
});
afterAll(async () => {
  duckDb?.closeSync();
  await jobs?.stop();
});

const filesOf = async (table: string) => (await readTables(jobs.db, [table]))[0]!.files;

/** Stages the rows and compares them. */
async function prepare(table: string, query: string): Promise<{ replacement: Replacement; publish(): Promise<unknown> }> {
  const { pangu, sqlTables } = jobs;
  const runId = newId();
  const whole = await jobs.loadRows(runId, { table }, await jobs.taskRowsOf(runId, query));
  const publishing =
    (tables = [whole]) =>
    () =>
      jobs.publish({ runId, publications: [], tables });
  const begun = await sqlTables.differences.begin(whole);
  if ('whyWhole' in begun) return { replacement: { way: 'whole', because: begun.whyWhole }, publish: publishing() };

  const workspace = { connection: await duckDb.connect(), directory: await mkdtemp(join(tmpdir(), 'feitian-test-difference-')) };
  const { work } = begun.plan.stages[0]!.writes as { work: TableWork };
  const output = `${begun.directory}/output`;
  await pangu.writeFile(output, JSON.stringify(await doTableWork(pangu, workspace, work, [], begun.directory)));
  workspace.connection.closeSync();
  await rm(workspace.directory, { recursive: true });
  const compared = await sqlTables.differences.finish({ ...whole, directory: begun.directory }, output);
  return { ...compared, publish: publishing('table' in compared ? [] : ['loaded' in compared ? compared.loaded : whole]) };
}

async function replace(table: string, query: string): Promise<Replacement> {
  const { replacement, publish } = await prepare(table, query);
  await publish();
  return replacement;
}

const numbers = (count: number, v = '0'): string => `select range as id, (${v})::int as v, md5(range::text) as text from range(${count})`;

it.each(Array.from({ length: seeds(8, 4) }, (_, i) => RUN_SEED + i))(
  'gives the rows of a whole load after generated changes, seed %i',
  { timeout },
  async (seed) => {
    const random = seededRandom(seed);
    const table = `generated_${seed}`;
    const types = Object.keys(DISTINCT_VALUES).filter((_, i) => (i + seed) % 4 === 0 || random.int(6) === 0);
    // A whole load loses the sign of a zero among few distinct values.
    const valuesOf = (type: string): string[] => [...DISTINCT_VALUES[type]!.filter((value) => !value.includes("-0.0'")), 'null'];
    // A row is its id, and for each type the index of its value. Ids repeat, so rows do too.
    const rows = Array.from({ length: 300 }, () => [random.int(40), ...types.map(() => 0)]);
    const queryOf = (): string => {
      const columns = types.map((type, i) => `[${valuesOf(type).map((value) => `cast(${value} as ${type})`)}][n[${i + 2}] + 1] as c${i}`);
      // The long text makes the file large enough for a deletion vector.
      const text = "list_aggregate(list_transform(range(400), lambda i: md5(n[1] || ' ' || i)), 'string_agg')";
      return `select n[1] as id, ${text} as text, ${columns} from unnest(${JSON.stringify(rows)}) as t(n) order by random()`;
    };
    const change = (): void => {
      const at = random.int(rows.length);
      const column = random.int(types.length);
      const kind = random.int(5);
      if (kind === 0) rows.splice(at, 1);
      else if (kind === 1) rows.push([...rows[at]!]);
      else rows[at]![column + 1] = random.int(valuesOf(types[column]!).length);
    };
    const linesOf = (name: string): Promise<string[]> => {
      const tags = types.map((type, i) =>
        type === 'VARIANT' ? `variant_typeof(c${i})` : type.startsWith('UNION') ? `union_tag(c${i})` : 0,
      );
      return jobs.linesOf(`select id, md5(text), ${types.map((_, i) => `[c${i}]::varchar, ${tags[i]}`)} from ${name}`);
    };

    await replace(table, queryOf());
    for (let round = 0; round < 4; round++) {
      const before = rows.map(String);
      for (let changes = round === 2 ? 0 : 1 + random.int(30); changes > 0; changes--) change();
      const added = rows.map(String).filter((row) => !before.includes(row) || before.splice(before.indexOf(row), 1).length === 0);
      const counts = { addedRows: added.length, removedRows: before.length };
      expect(await replace(table, queryOf())).toEqual(
        added.length + before.length > 0 ? { way: 'difference', ...counts } : { way: 'unchanged' },
      );

      const runId = newId();
      const whole = await jobs.loadRows(runId, { table: `${table}_whole` }, await jobs.taskRowsOf(runId, queryOf()));
      await jobs.publish({ runId, publications: [], tables: [whole] });
      expect(await linesOf(table)).toEqual(await linesOf(`${table}_whole`));
      if (round === 0) expect((await filesOf(table)).some(({ path }) => vectorAt(path))).toBe(counts.removedRows > 0);
    }
  },
);

it('writes the whole table if many rows, or its columns, differ', { timeout }, async () => {
  const many = { way: 'whole', because: 'a fifth or more of its rows differ' };
  expect(await replace('many', numbers(1_000))).toEqual({ way: 'whole', because: 'it has no rows' });
  expect(await replace('many', numbers(1_000, 'id < 199'))).toEqual({ way: 'difference', addedRows: 199, removedRows: 199 });
  expect(await replace('many', numbers(1_000, 'id < 399'))).toEqual(many);
  expect(await replace('many', numbers(1_200, 'id < 399'))).toEqual(many);
  expect(await jobs.linesOf('select count(*), sum(v) from many')).toEqual(['1200 399']);
});

it('follows the sign of a zero', { timeout }, async () => {
  const withZeros = (zeros: string): string =>
    `select id, coalesce(${zeros}[id % 200 + 1], id::varchar)::double as x, [x] as list from range(20000) as t(id)`;
  await replace('zeros', withZeros("['0', '0']"));
  expect(await replace('zeros', withZeros("['-0.0', '0', '0']"))).toEqual({ way: 'difference', addedRows: 200, removedRows: 200 });
  expect(await jobs.linesOf('select list::varchar, count(*) from zeros where x = 0 group by all')).toEqual(['[-0.0] 100', '[0.0] 200']);
});

it('samples a large table whose rows come in another order', { timeout }, async () => {
  const shuffled = (v: string): string => `${numbers(400_000, v)} order by random()`;
  await replace('sampled', shuffled('0'));
  expect(await replace('sampled', shuffled('id % 4000 = 0'))).toEqual({ way: 'difference', addedRows: 100, removedRows: 100 });
  expect(await replace('sampled', shuffled('id % 4000 = 0'))).toEqual({ way: 'unchanged' });
  expect(await replace('sampled', shuffled('2'))).toMatchObject({ way: 'whole' });
});

it('refuses a difference after another writer has changed the rows', { timeout }, async () => {
  await replace('raced', numbers(20_000));
  const statements = [
    "insert into raced values (-1, 0, '')",
    'delete from raced where id = 9',
    `insert overwrite raced ${numbers(20_000, 'id = 3')}`,
  ];
  for (const statement of statements) {
    const { replacement, publish } = await prepare('raced', numbers(20_000, 'id = 7'));
    expect(replacement.way).toBe('difference');
    await jobs.ask(statement);
    await expect(publish()).rejects.toMatchObject({ type: 'OutputChanged' });
  }
});

it('keeps no rows that an append would take for its own', { timeout }, async () => {
  await jobs.runJob({ table: 'appended', append: true, batch: '2026-01-01 job' }, numbers(1_000));
  expect(await replace('appended', numbers(1_001))).toEqual({ way: 'whole', because: 'it has rows of an append or a cursor' });
});

it('repairs a table whose file is lost', { timeout }, async () => {
  await replace('damaged', numbers(1_000));
  await jobs.pangu.rm((await filesOf('damaged'))[0]!.path);
  expect(await replace('damaged', numbers(1_001))).toEqual({ way: 'whole', because: expect.stringContaining('could not be compared') });
  expect(await jobs.linesOf('select count(text) from damaged')).toEqual(['1001']);
});

it('counts another order as a change only for a model that sorts its rows', { timeout }, async () => {
  await replace('model', numbers(1_000));
  const before = (await jobs.sqlTables.relations.list(['public'], ['model'])).find(({ name }) => name === 'model')!;
  const database = await DuckDBInstance.create(':memory:', { threads: '1', preserve_insertion_order: 'false' });
  const workspace = {
    connection: await database.connect(),
    directory: await mkdtemp(join(tmpdir(), 'feitian-test-difference-')),
    ...{ pangu: jobs.pangu, signal: new AbortController().signal, to: `/${newId()}`, mayWriteVectors: false, allowsPortable: true },
  };
  const kindAfter = async (order: string, { isAskedFor }: { isAskedFor: boolean }): Promise<string> => {
    const query = `${numbers(1_000)} order by ${order}`;
    return (await writeTable(workspace, before, before.columns, { query, definition: isAskedFor ? query : undefined })).content.kind;
  };
  expect(await kindAfter('id', { isAskedFor: true })).toBe('unchanged');
  expect(await kindAfter('text', { isAskedFor: true })).toBe('table');
  expect(await kindAfter('text', { isAskedFor: false })).toBe('unchanged');
  database.closeSync();
  await rm(workspace.directory, { recursive: true });
});
