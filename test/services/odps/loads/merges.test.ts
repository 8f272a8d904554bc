/** The steps of loads that remove single rows. The test takes the part of the workflow and of its tasks. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import type { QueryPlan } from '../../../../services/fuxi/query-contract.ts';
import type { ChangedRows, LoadedTable, StoredRows, TableDestination, TableRows } from '../../../../services/fuxi/tables-contract.ts';
import { doTableWork } from '../../../../services/odps/tasks/do-table-work.ts';
import type { TableWork } from '../../../../services/odps/tasks/table-work.ts';
import { type PublishingUnderTest, startPublishing } from '../../../activities/fuxi/publishing-under-test.ts';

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

async function finish({ plan, ...loaded }: LoadedTable & { plan?: QueryPlan }): Promise<LoadedTable> {
  if (!plan) return loaded;
  const workspace = { connection: await duckDb.connect(), directory: await mkdtemp(join(tmpdir(), 'feitian-test-merge-')) };
  const { work } = plan.stages[0]!.writes as { work: TableWork };
  const { files: paths, sizes } = plan.tables.files as { files: string[]; sizes: number[] };
  const files = paths.map((path, i) => ({ path, size: sizes[i]! }));
  const output = `${loaded.directory}/output`;
  await jobs.pangu.writeFile(output, JSON.stringify(await doTableWork(jobs.pangu, workspace, work, files, loaded.directory)));
  workspace.connection.closeSync();
  await rm(workspace.directory, { recursive: true });
  return jobs.sqlTables.finishLoad(loaded, [output]);
}

async function stage(destination: TableDestination, rows: TableRows, changes?: ChangedRows): Promise<LoadedTable> {
  const options = { mayMove: false, instances: 1, changes };
  const { signal } = new AbortController();
  const written = await finish(await jobs.sqlTables.beginLoad({ destination, rows, owner: 'ann' }, `/${newId()}`, options, signal));
  return finish(await jobs.sqlTables.beginMerge(written, () => 1));
}

const rowsOf = (query: string): Promise<TableRows> => jobs.rowsOf(newId(), [query]);
const publish = (loaded: LoadedTable): Promise<unknown> => jobs.publish({ runId: newId(), publications: [], tables: [loaded] });

test('a merge replaces the rows with its keys, also in files that it retypes', async () => {
  const destination = { table: 'retyped', key: ['id'] };
  const zeros = await rowsOf('select unnest([1, 2]) as id, 0 as v');
  await publish(await stage(destination, { ...zeros, columns: zeros.columns.with(1, { ...zeros.columns[1]!, hasOnlyZeros: true }) }));
  const loaded = await stage(destination, await rowsOf('select unnest([2, 3]) as id, 1.5::double as v'));
  expect(loaded).toMatchObject({ rows: 2, keptRows: 1 });
  await publish(loaded);
  expect(await jobs.linesOf('from retyped')).toEqual(['1 0', '2 1.5', '3 1.5']);
});

test('a merge of the same values keeps the version, and one that an update has overtaken is refused', async () => {
  const destination = { table: 'same', key: ['id'] };
  for (let i = 0; i < 2; i++) await publish(await stage(destination, await rowsOf('select 1 as id, 7 as v')));
  expect(await jobs.sqlTables.read('same')).toMatchObject({ version: 1 });
  const loaded = await stage(destination, await rowsOf('select 1 as id, 8 as v'));
  await jobs.ask('update same set v = 9');
  await expect(publish(loaded)).rejects.toMatchObject({ type: 'OutputChanged' });
});

test("a keyed task's changes replace the rows of its stale keys, but only in the files that it knows", async () => {
  await jobs.runJob({ table: 'keyed' }, 'select range::int as id, 0 as v from range(3)');
  const paths = ((await jobs.sqlTables.read('keyed')) as StoredRows).files.map(({ path }) => path);
  const stale = { key: ['id'], keySql: 'earlier.id::varchar', files: (await rowsOf("select unnest(['1', '2']) as key")).files };
  const stageChanges = async (): Promise<LoadedTable> => {
    const rows = await rowsOf('select 1 as id, 5 as v');
    return stage({ table: 'keyed' }, rows, { paths, stale, added: rows.files });
  };
  const loaded = await stageChanges();
  expect(await jobs.sqlTables.differences.rowsAfter(loaded)).toMatchObject({ rows: 2 });
  await publish(loaded);
  expect(await jobs.linesOf('from keyed')).toEqual(['0 0', '1 5']);

  const outdated = await stageChanges();
  expect(await jobs.sqlTables.differences.rowsAfter(outdated)).toBeUndefined();
  await expect(publish(outdated)).rejects.toMatchObject({ type: 'OutputChanged' });
});
