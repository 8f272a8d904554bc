/**
 * The enums of a table that a job has created follow the labels of its loads, also in a merge, an append or a partition. The files have labels as
 * text, so the column keeps its id and no file is written again. An enum that was declared in SQL stays a constraint.
 */
import { type ColumnType, mapLeaves, parseType, TEXT, typeSql } from '../../base/column-type.ts';
import { isSameLayout, type TableLayout } from './load-target.ts';
import { findColumn, type TableColumn } from './table-columns.ts';

interface LoadedColumn extends Pick<TableColumn, 'name' | 'type'> {
  hasOnlyNulls?: boolean | undefined;
}

/** An enum becomes text if the load has text there, as a function gives for a value that is no label. */
export function withLoadedLabels(columns: readonly TableColumn[], loaded: readonly LoadedColumn[]): TableColumn[] {
  return columns.map((column) => {
    const given = findColumn(loaded, column.name);
    return given && !given.hasOnlyNulls ? withLabelsOf(column, given.type) : column;
  });
}

/** The column loses no label, so all its files stay readable. */
export function withLabelsOf(column: TableColumn, givenType: string): TableColumn {
  const stored = parseType(column.type);
  const type = typeSql(followLabels(stored, parseType(givenType)));
  return type === typeSql(stored) ? column : { ...column, type };
}

/** Whether two layouts differ at most by what loads have done to their enums. */
export const isSameButForLabels = (a: TableLayout, b: TableLayout): boolean => isSameLayout(withEnumsAsText(a), withEnumsAsText(b));

function withEnumsAsText({ columns, partitionedBy }: TableLayout): TableLayout {
  const asText = (type: string): string => typeSql(mapLeaves(parseType(type), (leaf) => (leaf.kind === 'enum' ? TEXT : leaf)));
  return { columns: columns.map((column) => ({ ...column, type: asText(column.type) })), partitionedBy };
}

function followLabels(stored: ColumnType, given: ColumnType | undefined): ColumnType {
  if (!given) return stored;
  if (stored.kind === 'enum' && given.kind === 'enum') return { kind: 'enum', values: mergeLabels(stored.values, given.values) };
  if (stored.kind === 'enum') return typeSql(given) === typeSql(TEXT) ? TEXT : stored;
  if (stored.kind === 'list' && given.kind === 'list') return { ...stored, item: followLabels(stored.item, given.item) };
  if (stored.kind === 'map' && given.kind === 'map')
    return { ...stored, key: followLabels(stored.key, given.key), value: followLabels(stored.value, given.value) };
  if (stored.kind !== 'struct' || given.kind !== 'struct') return stored;
  return {
    ...stored,
    fields: stored.fields.map(({ name, type }) => ({ name, type: followLabels(type, findColumn(given.fields, name)?.type) })),
  };
}

/** The given labels keep their order. Earlier rows may have the others, which come last if the order has to change. */
function mergeLabels(stored: string[], given: string[]): string[] {
  const isGiven = new Set(given);
  const common = stored.filter((label) => isGiven.has(label));
  const hasAllInOrder = given.every((label, i) => common[i] === label);
  return hasAllInOrder ? stored : [...given, ...stored.filter((label) => !isGiven.has(label))];
}
