/** The one computation of a table as it will be. The commit stores its result, and trials, checks and later tasks read it. */
import { withNestedMarkOf } from './alter-columns.ts';
import { filesOfBatch } from './batches.ts';
import { withLabelsOf } from './enum-labels.ts';
import { hasColumn, isSameLayout } from './load-target.ts';
import { markProvisional, provisionalIds } from './provisional-columns.ts';
import type { StoredTable, TableFile } from './stored-table.ts';
import { overlap, type TableChange } from './table-change.ts';
import type { TableColumn } from './table-columns.ts';
import { writerOfFile, writtenBy } from './writers.ts';

/**
 * Call `checkExpected` first. The new files keep their paths in the job's directory. Errors: InvalidSql if a batch could end up in the table twice.
 * @param before undefined if there is no such table. It may lack files that the change neither names nor has in its scope.
 */
export function applyChange(before: StoredTable | undefined, change: TableChange, nowMs: number): StoredTable {
  const { kind, layout, description, view } = change;
  const table = before ? withoutOtherFields(before) : tableBeforeCreation(change);
  const described = description ? { ...table, columns: layout.columns, comment: description.comment } : table;
  if (kind === 'describe') return described;

  const isRemoved = removalTest(change, [...table.files, ...change.carry], nowMs);
  const removed = table.files.filter(isRemoved);
  const carried = change.carry.filter((file) => !isRemoved(file));
  const added = withWriterTags(change, carried, removed);
  const hasEffect = !before || kind === 'overwrite' || added.length + removed.length > 0 || !isSameLayout(layout, before);
  if (!hasEffect) return described;

  return {
    ...described,
    version: table.version + 1,
    columns: description ? layout.columns : nextColumns(table, change),
    partitionedBy: layout.partitionedBy,
    query: view?.query ?? null,
    files: [...table.files.filter((file) => !isRemoved(file)), ...added],
  };
}

/** What else the caller knows of a table, such as its ETag, does not hold for the result. */
function withoutOtherFields({ id, name, owner, version, columns, partitionedBy, comment, query, files }: StoredTable): StoredTable {
  return { id, name, owner, version, columns, partitionedBy, comment, query, files };
}

export const tableBeforeCreation = ({ newId, table, owner }: TableChange): StoredTable => ({
  id: newId,
  name: table,
  owner,
  version: 0,
  columns: [],
  partitionedBy: [],
  comment: null,
  query: null,
  files: [],
});

function removalTest(change: TableChange, files: readonly TableFile[], nowMs: number): (file: TableFile) => boolean {
  const inScope = filesInScope(change, files, nowMs).map(({ path }) => path);
  const paths = new Set([...change.remove.paths, ...inScope]);
  return ({ path }) => paths.has(path);
}

function filesInScope({ table, remove: { scope } }: TableChange, files: readonly TableFile[], nowMs: number): readonly TableFile[] {
  if (!scope) return [];
  if (scope.kind === 'all') return files;
  if (scope.kind === 'partitions') return files.filter((file) => scope.partitions.some((each) => overlap(each, file.partition)));
  return scope.batches.flatMap((batch) => filesOfBatch(table, files, batch, { isCleared: scope.isCleared, nowMs }));
}

/** The carried files get the writer's tag only if they may have rows of it. */
function withWriterTags({ add, writer }: TableChange, carried: readonly TableFile[], removed: readonly TableFile[]): TableFile[] {
  const carriesOwnRows = removed.some((file) => writerOfFile(file) === writer);
  return [...writtenBy(carried, carriesOwnRows ? writer : undefined), ...writtenBy(add, writer)];
}

function nextColumns(table: StoredTable, { layout, inferred }: TableChange): TableColumn[] {
  const { startsOver = false, withoutValues = [], withDates = [] } = inferred ?? {};
  const provisional = provisionalIds(table);
  const isInferred = (id: number): boolean => startsOver || !hasColumn(table, id) || provisional.includes(id);
  const columns = layout.columns.map((written): TableColumn => {
    const present = table.columns.find(({ id }) => id === written.id);
    // A comment may be newer than the layout, and so may the labels of an enum.
    const column = present ? withLabelsOf(present, written.type) : written;
    if (!isInferred(written.id)) return column;
    return { ...withNestedMarkOf(column, written), ...(withDates.includes(written.id) && { hadDates: true }) };
  });
  return markProvisional(columns, withoutValues.filter(isInferred), table.version + 1);
}
