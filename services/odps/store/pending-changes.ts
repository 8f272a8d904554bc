/** A transaction's uncommitted changes. They are immutable, so a savepoint is just a reference to an earlier value. */

import type { TableFile, TableRow } from '../core/stored-table.ts';
import type { TableColumn } from '../core/table-columns.ts';
import type { StoredFunction } from './function-store.ts';
import type { Publication } from './publish.ts';
import type { SchemaRow } from './snapshot.ts';

/** The net change of one catalogue row. Undefined means that the row does not exist. */
export interface RowEdit<Row> {
  /** The row before the transaction's first change. The commit fails if the stored row differs from it. */
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}
export type RowEdits<Row> = ReadonlyMap<string, RowEdit<Row>>;

/** The net change of the files of one table. */
export interface FileChanges {
  readonly name: string;
  /** The kind of change recorded in the table's history. */
  readonly change: Publication['change'];
  readonly add: readonly TableFile[];
  /** Paths of committed files. */
  readonly remove: readonly string[];
  /** As in `Publication`, for all statements. */
  readonly changesNothing: boolean;
  readonly replaced: readonly NonNullable<Publication['replaced']>[];
  /** The version that the table must still have at commit, set if the transaction replaced all its contents. */
  readonly requiredVersion: number | undefined;
  /** The committed columns at the first change. If one is dropped concurrently, the values written to it would be lost. */
  readonly columns: readonly TableColumn[];
}

/** All net changes, keyed like the transaction's `Snapshot`: tables and files by table id, the others by name. */
export interface PendingChanges {
  readonly tables: RowEdits<TableRow>;
  readonly schemas: RowEdits<SchemaRow>;
  readonly functions: RowEdits<StoredFunction>;
  readonly files: ReadonlyMap<string, FileChanges>;
}

export const NO_CHANGES: PendingChanges = { tables: new Map(), schemas: new Map(), functions: new Map(), files: new Map() };

/** Placeholder in `pastColumns` for the version that the commit will publish. */
export const NEXT_VERSION = Number.MAX_SAFE_INTEGER;

/** The rows as the transaction sees them. */
export function overlay<Row>(committed: ReadonlyMap<string, Row>, edits: RowEdits<Row>): Row[] {
  const unchanged = [...committed].flatMap(([key, row]) => (edits.has(key) ? [] : [row]));
  return [...unchanged, ...[...edits.values()].flatMap(({ after }) => (after ? [after] : []))];
}

export function withEdit<Row>(
  committed: ReadonlyMap<string, Row>,
  edits: RowEdits<Row>,
  key: string,
  after: Row | undefined,
): RowEdits<Row> {
  const { before } = edits.get(key) ?? { before: committed.get(key) };
  const next = new Map(edits).set(key, { before, after });
  if (!before && !after) next.delete(key);
  return next;
}

/** Merges a statement's added and removed files into a table's pending changes. `isExclusive`: any concurrent change is a conflict. */
export function withPublication(
  earlier: FileChanges | undefined,
  { name, version, columns }: Pick<TableRow, 'name' | 'version'> & Pick<FileChanges, 'columns'>,
  { change, add, remove, replaced, changesNothing = false }: Publication,
  isExclusive: boolean,
): FileChanges {
  const [addedEarlier, removed] = [new Set(earlier?.add.map(({ path }) => path)), new Set(remove)];
  return {
    name,
    change: combined(earlier?.change ?? change, change),
    add: [...(earlier?.add ?? []).filter(({ path }) => !removed.has(path)), ...add],
    remove: [...(earlier?.remove ?? []), ...remove.filter((path) => !addedEarlier.has(path))],
    changesNothing: changesNothing && (earlier?.changesNothing ?? true),
    replaced: [...(earlier?.replaced ?? []), ...(replaced ? [replaced] : [])],
    requiredVersion: earlier?.requiredVersion ?? (isExclusive ? version : undefined),
    columns: earlier?.columns ?? columns,
  };
}

/** The kind that the history records for two changes. `overwrite` must win, because concurrent overwrites look for it there. */
function combined(first: Publication['change'], second: Publication['change']): Publication['change'] {
  if (first === second) return first;
  return [first, second].some((change) => change === 'overwrite' || change === 'truncate') ? 'overwrite' : 'update';
}
