/** The change of a load. It begins as a plan without files, and each step of the load adds what it has written. */
import { isAppend, isMerge } from '../../base/output-mode.ts';
import { inBatch } from './batches.ts';
import { partitionColumns, type TableLayout } from './load-target.ts';
import type { TableFile } from './stored-table.ts';
import type { ExpectedColumns, ExpectedRows, LoadExpectation, Scope, TableChange } from './table-change.ts';

/** Where the rows of a load go, and in which form. */
export interface LoadPlan {
  /** The name in the catalogue. */
  table: string;
  layout: TableLayout;
  /** The layout that the table has before, if the load changes it. */
  replaces?: TableLayout;
  /** Absent if the rows show no columns. */
  program?: { hash: string; isTyped: boolean } | undefined;
  /** The table takes the columns of the rows (loads/follow-program.ts). */
  follows?: true;
  /** The ids of the columns in which the load shows no type. */
  withoutValues?: number[];
  /** The partition to replace, as in `TableFile.partition`. Empty for the whole table. */
  partition: string[];
  /** The other fields are those of the load's destination. */
  replacesColumns?: true;
  key?: string[];
  append?: true;
  batch?: string;
  supersedes?: string[];
  clearedAtMs?: number | undefined;
}

export interface LoadChange extends TableChange {
  expects: LoadExpectation;
}

export const isLoadChange = (change: TableChange): change is LoadChange => change.expects.kind === 'load';

type LoadAuthor = Pick<TableChange, 'owner' | 'newId' | 'writer'> & { createsSchema?: true | undefined };

export function changeOfLoad(plan: LoadPlan, { owner, newId, writer, createsSchema }: LoadAuthor): LoadChange {
  const { table, layout, partition, program, follows, withoutValues = [] } = plan;
  return {
    table,
    expects: { kind: 'load', columns: [expectedColumns(plan)], rows: isMerge(plan) ? 'unknown' : undefined },
    kind: kindOf(plan),
    layout,
    partition: partition.length > 0 ? partition : undefined,
    remove: { paths: [], scope: scopeOf(plan) },
    add: [],
    carry: [],
    owner,
    newId,
    schema: createsSchema && {},
    // The types that a changed program infers are as open as those of a new table.
    inferred: { startsOver: follows === true && !program?.isTyped, withoutValues },
    programs: program ? [program.hash] : [],
    writer,
    key: comparedColumns(plan),
  };
}

export function withLoadedFiles(change: LoadChange, files: readonly TableFile[]): LoadChange {
  const { scope } = change.remove;
  return { ...change, add: inBatch(files, scope?.kind === 'batches' ? scope.batches[0] : undefined) };
}

/** Some files, and those that have their remaining rows. */
export interface ReplacedFiles {
  remove: string[];
  add: TableFile[];
}

/** A file that an earlier step has written is no part of the table yet, so it is left out instead of removed. */
export function withReplacedFiles(change: LoadChange, { remove, add }: ReplacedFiles): LoadChange {
  const replaced = new Set(remove);
  const carried = new Set(change.carry.map(({ path }) => path));
  const paths = [...change.remove.paths, ...remove.filter((path) => !carried.has(path))];
  return { ...change, remove: { ...change.remove, paths }, carry: [...change.carry.filter(({ path }) => !replaced.has(path)), ...add] };
}

/** The files of this version that have zeros in a column which gets another type, written again. */
export type RetypedFiles = ReplacedFiles & { version: number };

export function withRetypedFiles(change: LoadChange, retyped: RetypedFiles): LoadChange {
  const columns = { ...change.expects.columns[0], version: retyped.version };
  return withReplacedFiles({ ...change, expects: { ...change.expects, columns: [columns] } }, retyped);
}

/** Makes it a change of single rows: it removes only the files that it names, and holds only while the table has these rows. */
export const withExpectedRows = (change: LoadChange, rows: ExpectedRows | 'unknown'): LoadChange => ({
  ...change,
  expects: { ...change.expects, rows },
  remove: { paths: change.remove.paths },
});

export function expectedColumns({ layout, replaces, follows, replacesColumns }: LoadPlan): ExpectedColumns {
  return {
    written: layout,
    replaces: replaces && { columns: replaces.columns, partitionedBy: replaces.partitionedBy },
    follows: follows && (replacesColumns ? 'always' : 'program'),
  };
}

function kindOf(plan: LoadPlan): TableChange['kind'] {
  if (isMerge(plan)) return 'merge';
  return isAppend(plan) ? 'insert' : 'overwrite';
}

function scopeOf(plan: LoadPlan): Scope | undefined {
  const { batch, supersedes = [], clearedAtMs, partition } = plan;
  if (batch) return { kind: 'batches', batches: [batch, ...supersedes], isCleared: clearedAtMs !== undefined };
  if (kindOf(plan) !== 'overwrite') return undefined;
  return partition.length === 0 ? { kind: 'all' } : { kind: 'partitions', partitions: [partition] };
}

const comparedColumns = ({ key, partition, layout }: LoadPlan): string[] | undefined =>
  key?.concat(partition.length > 0 ? partitionColumns(layout).map(({ name }) => name) : []).map((name) => name.toLowerCase());
