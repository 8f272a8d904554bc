/** What release 0.5.0 has staged is committed, whether today's worker reads its manifest or its own worker sends it. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { stagingDirectory } from '../../../../services/fuxi/tables-contract.ts';
import type { StoredTable, TableFile } from '../../../../services/odps/core/stored-table.ts';
import { pathsHashOf } from '../../../../services/odps/loads/manifest.ts';
import { readTables } from '../../../../services/odps/store/read-tables.ts';
import { type PublishingUnderTest, startPublishing } from '../../../activities/fuxi/publishing-under-test.ts';

let jobs: PublishingUnderTest;
beforeAll(async () => {
  jobs = await startPublishing();
});
afterAll(() => jobs?.stop());

const owner = 'ann';
const columns = [{ id: 1, name: 'n', type: 'INTEGER' }];
const layout = { columns, partitionedBy: [] };

const read = async (name: string): Promise<StoredTable> => (await readTables(jobs.db, [name]))[0]!;

async function fileOf(n: number): Promise<TableFile> {
  const { files } = await jobs.rowsOf(newId(), [`select ${n} as n`]);
  return { ...files[0]!, rows: 1, partition: [], ranges: null };
}

async function write(manifest: object, name = 'manifest'): Promise<{ runId: string; directory: string }> {
  const runId = newId();
  const directory = stagingDirectory(runId, 'task');
  await jobs.pangu.writeFile(`${directory}/${name}.json`, JSON.stringify(manifest), { parents: true });
  return { runId, directory };
}

const loadOf = (table: string, fields: object, destination = {}) => ({
  request: { destination: { table, ...destination }, rows: { files: [], columns }, owner },
  staged: { table, owner, layout, partition: [], files: [], ...fields },
});

function relationOf(name: string, file: TableFile) {
  const change = { id: randomUUID(), name, spelling: null, columns, comment: null, content: { kind: 'table', files: [file] }, origin: {} };
  return { relations: { owner, changes: [change] }, pending: [{ name, changedBy: 'rows' }] };
}

describe.each(['manifest', 'call'])('a %s', (way) => {
  async function commit(manifest: Record<string, unknown>): Promise<void> {
    const { runId, directory } = await write(manifest);
    const { request: _, pending: __, ...sent } = manifest;
    if (way === 'call') await jobs.pangu.publish(runId, [], { tables: [{ directory, ...sent }] });
    else await jobs.publish({ runId, publications: [], tables: [{ table: 'any', rows: 0, directory }] });
  }

  test('of a load, a batch, a merge and a difference', async () => {
    const table = `loaded_${way}`;
    const first = await fileOf(1);
    await commit(loadOf(table, { files: [first] }));
    for (const n of [2, 3]) await commit(loadOf(table, { files: [await fileOf(n)], append: true, batch: '2026-01-01 job' }));
    expect(await jobs.linesOf(`from ${table}`)).toEqual(['1', '3']);

    await expect(commit(loadOf(table, { key: ['n'] }))).rejects.toThrow('has changed during the merge');
    const { id, version, files } = await read(table);
    const merged = { base: { id, version }, remove: [files[0]!.path], add: [await fileOf(4)] };
    await commit(loadOf(table, { key: ['n'], files: [await fileOf(5)], merged }));
    expect(await jobs.linesOf(`from ${table}`)).toEqual(['3', '4', '5']);

    const paths = (await read(table)).files.map(({ path }) => path);
    const difference = { base: { id, version: version + 1 }, remove: [paths[0]], add: [await fileOf(6)] };
    await commit(loadOf(table, { changes: { pathsHash: pathsHashOf(paths) }, merged: difference }));
    expect(await jobs.linesOf(`from ${table}`)).toEqual(['4', '5', '6']);
  });

  test('of a mirror and of a private database', async () => {
    const state = { name: `${way}.copy`, source: { name: 'copy' }, runId: 'run', changedBy: 'run' };
    const copy = { state, columns, comment: 'copied', add: [await fileOf(1)], remove: 'all' };
    await commit({ mirror: { schema: way, owner, changes: [copy] }, pending: [] });
    await commit(relationOf(`${way}.model`, await fileOf(2)));
    expect(await jobs.linesOf(`from "${way}".copy union all from "${way}".model`)).toEqual(['1', '2']);
    expect(await jobs.sqlTables.mirrors.readStates(way)).toMatchObject([{ ...state, version: 1 }]);
  });
});

test('a later task reads a staged relation, with what identifies its rows', async () => {
  const file = await fileOf(1);
  const { directory } = await write(relationOf('later.model', file));
  const { tables } = await jobs.sqlTables.resolve({ sql: '', tables: { input: { sqlTable: 'later.model' } }, staged: [directory] });
  expect(tables.input!.rows).toMatchObject({ changedBy: 'rows', files: [{ path: file.path }] });
});

test('the draft of a merge is finished, for the writer of its request', async () => {
  await jobs.runJob({ table: 'drafted' }, 'select 1 as n');
  const { id, version, files } = await read('drafted');
  const { path } = files[0]!;
  const staged = { key: ['n'], files: [await fileOf(2)], merged: { base: { id, version }, remove: [], add: [] } };
  const draft = { ...loadOf('drafted', staged, { writer: 'cursor' }), rowsBefore: 1, candidateRows: { [path]: 1 }, foreign: [] };
  const { runId, directory } = await write(draft, 'draft');
  await jobs.pangu.writeFile(`${directory}/output`, JSON.stringify({ add: [], remove: [path] }));
  const loaded = await jobs.sqlTables.finishLoad({ table: 'drafted', rows: 0, directory }, [`${directory}/output`]);
  expect(loaded).toMatchObject({ rows: 1, keptRows: 0 });
  await jobs.publish({ runId, publications: [], tables: [loaded] });
  expect(await jobs.linesOf('from drafted')).toEqual(['2']);
  expect((await read('drafted')).files).toMatchObject([{ ranges: { writer: { min: 'cursor' } } }]);
});
