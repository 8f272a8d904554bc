/** Nested text dates keep their mark, whichever load gives their column its type. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import type { TableRows } from '../../../../services/fuxi/tables-contract.ts';
import { type PublishingUnderTest, startPublishing } from '../../../activities/fuxi/publishing-under-test.ts';

let jobs: PublishingUnderTest;
beforeAll(async () => {
  jobs = await startPublishing();
});
afterAll(() => jobs?.stop());

const DATES = "select {'d': '1/14/2026'} as o union all select {'d': '1/3/2026'}";
const nestedDates = [{ name: 'd', example: '1/14/2026', formats: ['%m/%d/%Y'], staysText: true as const }];

async function load(table: string, query: string, column: Partial<TableRows['columns'][number]>, program = 'first'): Promise<void> {
  const runId = newId();
  const { files, columns } = await jobs.rowsOf(runId, [query]);
  const rows = { files, columns: [{ ...columns[0]!, ...column }], program: { hash: program, isTyped: false } };
  await jobs.publish({ runId, publications: [], tables: [await jobs.loadRows(runId, { table }, rows)] });
}

const latestIn = (table: string): Promise<string[]> => jobs.linesOf(`select max(o.d) from ${table}`);

test('the first load marks them', async () => {
  await load('at_once', DATES, { nestedDates });
  await expect(latestIn('at_once')).rejects.toThrow('it is text here');
});

test.each([
  ['untyped', 'varchar'],
  ['typed', 'struct(d varchar)'],
])('a later load marks them in the %s column that had only nulls', async (table, type) => {
  await load(table, `select null::${type} as o`, { hasOnlyNulls: true });
  await load(table, DATES, { nestedDates });
  await expect(latestIn(table)).rejects.toThrow('it is text here');
});

test.each([
  ['retyped', '7'],
  ['same_type', "{'d': 'soon'}"],
])('a changed program marks them in the table %s', async (table, value) => {
  await load(table, `select ${value} as o`, {});
  await load(table, DATES, { nestedDates }, 'second');
  await expect(latestIn(table)).rejects.toThrow('it is text here');
});

test('a column that gets another type loses the mark', async () => {
  await load('converted', DATES, { nestedDates });
  await load('converted', "select {'d': date '2026-01-14'} as o", {}, 'second');
  expect(await latestIn('converted')).toEqual(['2026-01-14']);
});
