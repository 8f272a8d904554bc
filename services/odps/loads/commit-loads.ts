/** Makes a job's loads visible. It runs in a Pangu master, in the transaction that publishes the job's other outputs. */

import { randomUUID } from 'node:crypto';
import { sql } from 'drizzle-orm';
import { combinedSelect, mapTogether } from '../../base/combined.ts';
import { type Queryable, TransactionConflict } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { isAppend, isMerge, keepsRows } from '../../base/output-mode.ts';
import type { Participant, PublishTransaction } from '../../pangu/participant-contract.ts';
import { SqlError } from '../contract.ts';
import { filesOfBatch, inBatch } from '../core/batches.ts';
import { isSameLayout, partitionColumns, type TableLayout } from '../core/load-target.ts';
import { markProvisional, provisionalIds } from '../core/provisional-columns.ts';
import { splitTableName } from '../core/table-name.ts';
import { writtenBy } from '../core/writers.ts';
import { setNextLayout } from '../store/alter-table.ts';
import { createTable } from '../store/create-table.ts';
import { hasFileOf } from '../store/cursor-marks.ts';
import { areFilesCurrent, publish } from '../store/publish.ts';
import { currentPaths, readDefinition } from '../store/read-tables.ts';
import { filesIn } from '../store/replaced-rows.ts';
import { createSchema } from '../store/schema-store.ts';
import { withTablePaths } from '../store/store-files.ts';
import type { TableFile, TableRow } from '../store/stored-table.ts';
import { readPrograms, setPrograms } from '../store/table-programs.ts';
import { markDates } from '../store/text-dates.ts';
import { commitMirror } from './commit-mirror.ts';
import { commitRelations } from './commit-relations.ts';
import { type LoadChange, manifestPath, overlap, pathsHashOf, type StagedLoad } from './manifest.ts';

/** Errors: Conflict if a load was written for another layout than its table has now; TransactionConflict for a merge; ReadChanged for a mirror or relations; InvalidSql, UnknownTable. */
export const commitLoads: Participant<readonly LoadChange[]>['commit'] = async (transaction, changes) => {
  const loads = changes.flatMap(({ directory, staged, mirror, relations }) => {
    if (!(staged ?? mirror ?? relations))
      throw new SqlError('InvalidSql', `the new files of a table are gone from ${directory}; run the job again`);
    return staged ?? [];
  });
  for (const { mirror } of changes) if (mirror) await commitMirror(transaction, mirror);
  for (const { relations } of changes) if (relations) await commitRelations(transaction, relations);
  const loadsByTable = new Map<string, StagedLoad[]>();
  for (const load of loads) loadsByTable.set(load.table, [...(loadsByTable.get(load.table) ?? []), load]);
  const creating = new Map(
    loads.flatMap(({ table, owner, createsSchema }) => (createsSchema ? [[splitTableName(table).schema, owner]] : [])),
  );
  for (const [schema, owner] of creating) await createSchema(transaction.tx, schema, owner);
  // Tables are locked in the order of their names, to avoid deadlocks.
  await mapTogether([...loadsByTable.keys()].sort(), (name) => commitTable(transaction, name, loadsByTable.get(name)!));
  // Consuming the manifests fences a delayed call: once the job has ended, even a load without files can't be committed.
  const directories = [...new Set(changes.map(({ directory }) => directory))];
  await transaction.moveFiles(directories.map((directory) => ({ from: manifestPath(directory), to: `${directory}/committed.json` })));
};

/** Publishes all loads of one table as one version. What they replace is chosen under the table's lock. Lineage has checked before that none of it has changed since the job read it. */
async function commitTable({ tx, moveFiles }: PublishTransaction, name: string, loads: readonly StagedLoad[]): Promise<void> {
  const { layout, owner, rewritten, changes, batch, merged, writer, program, follows } = loads[0]!;
  const table = await readDefinition(tx, name, { lock: true });
  if (table && table.query !== null) throw new SqlError('InvalidSql', `${name} has become a view`);
  if ((isMerge(loads[0]) || changes) && !(await isMergeCurrent(tx, loads[0]!, table)))
    throw new SqlError('TransactionConflict', `the table ${name} has changed during the merge`);
  const hasProgram = table !== undefined && (await readPrograms(tx, name)) !== undefined;
  const mayFollow = hasProgram || loads[0]!.replacesColumns === true;
  const fits = (load: StagedLoad): boolean => !table || (load.follows ? mayFollow && canFollow(load, table) : fitsTable(load, table));
  if (!loads.every((load) => isSameLayout(load.layout, layout) && fits(load)))
    throw new SqlError('Conflict', `the columns of the table ${name} have changed while it was loaded`);
  refuseOverlap(name, loads);

  const id = table?.id ?? loads[0]!.newId ?? randomUUID();
  const replaced = new Set(table ? await replacedFiles(tx, name, loads) : []);
  const kept = (table && rewritten?.add.filter(({ path }) => !replaced.delete(path))) ?? [];
  const remove = [...new Set([...replaced, ...(rewritten?.remove ?? [])])];
  const keepsOwnRows = writer !== undefined && (await hasFileOf(tx, writer, remove));
  const loaded = loads.flatMap(({ files }) => files);
  const staged = [
    ...writtenBy([...kept, ...(merged?.add ?? [])], keepsOwnRows ? writer : undefined),
    ...writtenBy(inBatch(loaded, batch), writer),
  ];
  const add = withTablePaths(id, staged);
  await moveFiles(staged.map(({ path }, i) => ({ from: path, to: add[i]!.path })));
  const withoutValues = layout.columns
    .map((column) => column.id)
    .filter((each) => loads.every((load) => load.withoutValues?.includes(each)));
  if (table) {
    const change = !keepsRows(loads[0]!) ? 'overwrite' : isMerge(loads[0]) || remove.length > 0 ? 'merge' : 'insert';
    const changesLayout = !isSameLayout(layout, table);
    if (change !== 'overwrite' && add.length + remove.length === 0 && !changesLayout) return;
    // The types that a changed program infers are as open as those of a new table.
    const startsOver = follows && !program?.isTyped;
    const isOpen = (id: number): boolean => startsOver || !hasColumn(table, id) || provisionalIds(table).includes(id);
    const next = { ...layout, columns: markDates(layout.columns, add, isOpen) };
    if (startsOver || changesLayout || provisionalIds(table).length > 0) await setNextLayout(tx, table, next, withoutValues.filter(isOpen));
    if (hasProgram && program && (changesLayout || change === 'overwrite')) await setPrograms(tx, { name, programs: [program.hash] });
    return publish(tx, id, { change, add, remove, key: comparedColumns(loads[0]!) });
  }
  const columns = markProvisional(markDates(layout.columns, add), withoutValues, 1);
  await createTable(tx, { id, name, owner, ...layout, columns, files: add }).catch((error) => {
    throw hasCode(error, 'TableExists') ? new TransactionConflict(`${name} was created meanwhile`) : error;
  });
  await setPrograms(tx, { name, programs: program ? [program.hash] : [] });
}

const comparedColumns = ({ key, partition, layout }: StagedLoad): string[] | undefined =>
  key?.concat(partition.length > 0 ? partitionColumns(layout).map(({ name }) => name) : []).map((name) => name.toLowerCase());

const harmlessChanges = combinedSelect<{ id: string; version: number; allowed: string }>(
  'id uuid, version bigint, allowed text',
  sql`select from odps.table_states where table_id = given.id and version > given.version and change in (given.allowed, 'compact')`,
);

/**
 * Inserts since the merge began count as later than it, unless it replaces all rows. A compaction of other files has no effect. Any other change may
 * have moved or added its keys. The changes of a whole table also hold if it has the same files again, as after an undo.
 */
async function isMergeCurrent(tx: Queryable, load: StagedLoad, table: TableRow | undefined): Promise<boolean> {
  if (!load.merged || load.merged.base?.id !== table?.id) return false;
  if (!table) return true;
  if (load.changes && fitsTable(load, table) && load.changes.pathsHash === pathsHashOf(await currentPaths(tx, table.name))) return true;
  const { version } = load.merged.base!;
  const harmless = await harmlessChanges(tx, { id: table.id, version, allowed: load.changes ? 'compact' : 'insert' });
  if (version + harmless.length !== table.version || !fitsTable(load, table)) return false;
  return harmless.length === 0 || areFilesCurrent(tx, load.merged.remove);
}

/** A load may replace only columns that are still provisional, since others have values. */
const fitsTable = ({ layout, replaces, rewritten }: StagedLoad, table: TableRow): boolean =>
  (replaces ? rewritten?.version === table.version : isSameLayout(layout, table)) &&
  table.columns.every(({ id }) => hasColumn(layout, id) || provisionalIds(table).includes(id));

/** The rows may have changed since the load was planned, because it replaces them all. The ids of its new columns must still be unused. */
const canFollow = ({ layout, replaces = layout }: StagedLoad, table: TableRow): boolean =>
  isSameLayout(replaces, table) &&
  layout.columns.every(({ id }) => hasColumn(table, id) || !table.pastColumns.some((past) => hasColumn(past, id)));

const hasColumn = ({ columns }: Pick<TableLayout, 'columns'>, id: number): boolean => columns.some((column) => column.id === id);

function refuseOverlap(name: string, loads: readonly StagedLoad[]): void {
  if (
    (loads.length > 1 && loads.some(keepsRows)) ||
    loads.some((load, i) => loads.slice(0, i).some((other) => overlap(load.partition, other.partition)))
  )
    throw new SqlError('InvalidSql', `two tasks replace the same rows of the table ${name}; give each a partition of its own`);
}

const filesWithBatch = combinedSelect<{ name: string }, Pick<TableFile, 'path' | 'ranges'>>(
  'name text',
  sql`select path, jsonb_build_object('batch', ranges -> 'batch') as ranges from odps.table_files where "table" = given.name and ranges ? 'batch'`,
);

/** The paths of the files that the loads replace, also among those that were written again for new types. */
async function replacedFiles(tx: Queryable, name: string, loads: readonly StagedLoad[]): Promise<string[]> {
  const { merged, batch, supersedes = [], clearedAtMs, rewritten } = loads[0]!;
  if (merged || (isAppend(loads[0]) && batch === undefined)) return merged?.remove ?? [];
  if (batch) {
    const files = await filesWithBatch(tx, { name });
    return [batch, ...supersedes]
      .flatMap((each) =>
        filesOfBatch(name, [...files, ...(rewritten?.add ?? [])], each, { isCleared: clearedAtMs !== undefined, nowMs: Date.now() }),
      )
      .map(({ path }) => path);
  }
  const found = await filesIn(tx, name, loads[0]!.partition.length === 0 ? 'all' : { partitions: loads.map(({ partition }) => partition) });
  const again = rewritten?.add.filter((file) => loads.some((load) => overlap(load.partition, file.partition))) ?? [];
  return [...found, ...again].map(({ path }) => path);
}
