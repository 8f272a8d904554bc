import { expect, test } from 'vitest';
import { applyChange } from '../../../../services/odps/core/apply-change.ts';
import { checkExpected, type TargetTable } from '../../../../services/odps/core/check-expected.ts';
import { changesByTable } from '../../../../services/odps/core/combine-changes.ts';
import {
  changeOfLoad,
  type LoadChange,
  type LoadPlan,
  withExpectedRows,
  withLoadedFiles,
  withReplacedFiles,
  withRetypedFiles,
} from '../../../../services/odps/core/load-change.ts';
import type { StoredTable, TableFile } from '../../../../services/odps/core/stored-table.ts';

const layout = { columns: [{ id: 1, name: 'day', type: 'VARCHAR' }], partitionedBy: [1] };

const fileOf = (path: string, day = 'a'): TableFile => ({ path, size: 1, rows: 1, partition: [day], ranges: null });
const pathsOf = ({ files }: StoredTable): string[] => files.map(({ path }) => path);

const loadOf = (plan: Partial<LoadPlan>, files: TableFile[], writer?: string): LoadChange =>
  withLoadedFiles(changeOfLoad({ table: 't', layout, partition: [], ...plan }, { owner: 'ann', newId: 'id', writer }), files);

const table: TargetTable = { ...applyChange(undefined, loadOf({}, [fileOf('a1'), fileOf('b1', 'b')]), 0), pastColumns: [] };
const base = { id: 'id', version: 1 };
const mergeOf = (remove: string[], add: TableFile[], writer?: string): LoadChange =>
  withReplacedFiles(withExpectedRows(loadOf({ key: ['day'] }, [], writer), { base }), { remove, add });

test('the loads of two partitions are one version, which keeps the others', () => {
  const loads = ['b', 'c'].map((day) => loadOf({ partition: [day] }, [fileOf(`${day}2`, day)]));
  const [change] = changesByTable(loads).get('t')!;
  const after = applyChange(table, change!, 0);
  expect([after.version, pathsOf(after)]).toEqual([2, ['a1', 'b2', 'c2']]);
});

test('a merge without effect adds no version, unless it creates the table', () => {
  expect(applyChange(table, mergeOf([], []), 0).version).toBe(1);
  expect(applyChange(undefined, mergeOf([], []), 0).version).toBe(1);
});

test('retyped files are left out if the same load replaces them', () => {
  const retyped = { version: 1, remove: ['a1', 'b1'], add: [fileOf('a2'), fileOf('b2', 'b')] };
  const partition = withRetypedFiles(loadOf({ partition: ['a'] }, [fileOf('a3')]), retyped);
  expect(pathsOf(applyChange(table, partition, 0))).toEqual(['b2', 'a3']);
  const merge = withReplacedFiles(withRetypedFiles(mergeOf([], []), retyped), { remove: ['a2'], add: [fileOf('a3')] });
  expect(checkExpected(table, merge)).toBeUndefined();
  expect(pathsOf(applyChange(table, merge, 0))).toEqual(['b2', 'a3']);
});

test("the remaining rows of a file have a cursor's tag only if the file had it", () => {
  const merge = mergeOf(['a1'], [fileOf('a2')], 'cursor');
  const own = applyChange(undefined, loadOf({}, [fileOf('a1')], 'cursor'), 0);
  expect(applyChange(own, merge, 0).files.at(-1)!.ranges).toMatchObject({ writer: { min: 'cursor' } });
  expect(applyChange(table, merge, 0).files.at(-1)!.ranges).toBeNull();
});

test.each([
  [['insert', 'compact'], undefined],
  [['insert', 'update'], 'TransactionConflict'],
  [['insert'], 'TransactionConflict'],
])('a merge whose table has two more versions, known as %j, gives %s', (changesSince, code) => {
  expect(checkExpected({ ...table, version: 3, changesSince }, mergeOf(['a1'], []))?.code).toBe(code);
});

test('a merge is refused before it is compared, and after a compaction of its files', () => {
  expect(checkExpected(table, loadOf({ key: ['day'] }, []))?.code).toBe('TransactionConflict');
  const compacted = { ...table, version: 2, changesSince: ['compact'], files: [fileOf('joined')] };
  expect(checkExpected(compacted, mergeOf(['a1'], []))?.code).toBe('TransactionConflict');
});
