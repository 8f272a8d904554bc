/** Reads the manifests of a job as changes of tables. */
import { isAppend, isMerge, keepsRows } from '../../base/output-mode.ts';
import { SqlError } from '../contract.ts';
import { type CopyChange, changesRows } from '../copies-contract.ts';
import { inBatch } from '../core/batches.ts';
import { partitionColumns } from '../core/load-target.ts';
import type { StagedRelations } from '../relations-contract.ts';
import { type LoadChange, overlap, type StagedLoad } from './manifest.ts';
import { type ExpectedColumns, type ExpectedRows, filesInScope, type Removal, type Scope, type TableChange } from './table-change.ts';

/** All loads of one table are one change. Errors: InvalidSql. */
export function tableChangesOf(manifests: readonly LoadChange[]): TableChange[] {
  const gone = manifests.find(({ staged, mirror, relations }) => !(staged ?? mirror ?? relations));
  if (gone) throw new SqlError('InvalidSql', `the new files of a table are gone from ${gone.directory}; run the job again`);
  const loadsByTable = new Map<string, StagedLoad[]>();
  for (const { staged } of manifests) if (staged) loadsByTable.set(staged.table, [...(loadsByTable.get(staged.table) ?? []), staged]);
  return [
    ...manifests.flatMap(({ mirror }) => mirror?.changes.map((change) => changeOfCopy(mirror.owner, change)) ?? []),
    ...manifests.flatMap(({ relations }) => relations?.changes.map((change) => changeOfRelation(relations.owner, change)) ?? []),
    ...[...loadsByTable.values()].map(changeOfLoads),
  ];
}

const ALL_FILES: Removal = { paths: [], scope: { kind: 'all' } };

export function changeOfCopy(owner: string, change: CopyChange): TableChange {
  const { state, base, columns, comment, add, remove } = change;
  const { name } = state.source;
  const kind = remove === 'all' ? 'overwrite' : 'merge';
  return {
    table: state.name,
    owner,
    expects: { kind: 'copy', stamp: base },
    kind: changesRows(change) ? kind : 'describe',
    layout: { columns, partitionedBy: [] },
    remove: remove === 'all' ? ALL_FILES : { paths: remove },
    add,
    carry: [],
    spelling: name === name.toLowerCase() ? null : name,
    schema: {},
    description: { comment, state },
  };
}

export function changeOfRelation(owner: string, change: StagedRelations['changes'][number]): TableChange {
  const { id, name, base, spelling, schemaSpelling, columns, comment, content } = change;
  const unchanged: TableChange = {
    table: name,
    owner,
    expects: { kind: 'relation', stamp: base },
    kind: 'describe',
    layout: { columns, partitionedBy: [] },
    remove: { paths: [] },
    add: [],
    carry: [],
    newId: id,
    spelling,
    schema: { spelling: schemaSpelling },
    programs: [],
    description: { comment },
  };
  if (content.kind === 'unchanged') return unchanged;
  if (content.kind === 'view') return { ...unchanged, kind: 'overwrite', remove: ALL_FILES, view: content };
  return { ...unchanged, kind: 'overwrite', remove: content.remove ? { paths: content.remove } : ALL_FILES, add: content.files };
}

function changeOfLoads(loads: readonly StagedLoad[]): TableChange {
  const first = loads[0]!;
  const { table, owner, layout, newId, batch, writer, program, follows } = first;
  refuseOverlap(table, loads);
  const withoutValues = layout.columns.map(({ id }) => id).filter((id) => loads.every((load) => load.withoutValues?.includes(id)));
  const loaded = loads.flatMap(({ files }) => files);
  return {
    table,
    owner,
    expects: { kind: 'load', columns: loads.map(expectedColumns), rows: expectedRows(first) },
    kind: isMerge(first) ? 'merge' : isAppend(first) ? 'insert' : 'overwrite',
    layout,
    ...replacedFiles(first, scopeOf(loads)),
    add: inBatch(loaded, batch),
    newId,
    schema: loads.some(({ createsSchema }) => createsSchema) ? {} : undefined,
    // The types that a changed program infers are as open as those of a new table.
    inferred: { startsOver: follows === true && !program?.isTyped, withoutValues },
    programs: program ? [program.hash] : [],
    writer,
    key: comparedColumns(first),
  };
}

/** Files that were written again for new types are no part of the table yet. If the load replaces them too, they are left out. */
function replacedFiles({ table, rewritten, merged }: StagedLoad, scope: Scope | undefined): Pick<TableChange, 'remove' | 'carry'> {
  const again = rewritten?.add ?? [];
  const replaced = new Set([...(merged?.remove ?? []), ...filesInScope(table, again, scope).map(({ path }) => path)]);
  const staged = new Set(again.map(({ path }) => path));
  const paths = [...(rewritten?.remove ?? []), ...replaced].filter((path) => !staged.has(path));
  return { remove: { paths, scope }, carry: [...again.filter(({ path }) => !replaced.has(path)), ...(merged?.add ?? [])] };
}

function scopeOf(loads: readonly StagedLoad[]): Scope | undefined {
  const { merged, batch, supersedes = [], clearedAtMs, partition } = loads[0]!;
  if (merged) return undefined;
  if (batch) return { kind: 'batches', batches: [batch, ...supersedes], isCleared: clearedAtMs !== undefined };
  if (isAppend(loads[0])) return undefined;
  return partition.length === 0 ? { kind: 'all' } : { kind: 'partitions', partitions: loads.map((load) => load.partition) };
}

function expectedColumns({ layout, replaces, rewritten, follows, replacesColumns }: StagedLoad): ExpectedColumns {
  return { written: layout, replaces, version: rewritten?.version, follows: follows && (replacesColumns ? 'always' : 'program') };
}

function expectedRows(load: StagedLoad): ExpectedRows | 'outdated' | undefined {
  const { changes, merged } = load;
  if (!changes && !isMerge(load)) return undefined;
  return merged ? { base: merged.base, paths: merged.remove, pathsHash: changes?.pathsHash } : 'outdated';
}

const comparedColumns = ({ key, partition, layout }: StagedLoad): string[] | undefined =>
  key?.concat(partition.length > 0 ? partitionColumns(layout).map(({ name }) => name) : []).map((name) => name.toLowerCase());

function refuseOverlap(name: string, loads: readonly StagedLoad[]): void {
  const mixesModes = loads.length > 1 && loads.some(keepsRows);
  const overlaps = loads.some((load, i) => loads.slice(0, i).some((other) => overlap(load.partition, other.partition)));
  if (mixesModes || overlaps)
    throw new SqlError('InvalidSql', `two tasks replace the same rows of the table ${name}; give each a partition of its own`);
}
