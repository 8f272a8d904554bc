/** Makes a job's changes of tables visible. It runs in a Pangu master, in the transaction that publishes the job's other outputs. */

import { isDeepStrictEqual } from 'node:util';
import { sql } from 'drizzle-orm';
import { combinedStatement, mapTogether } from '../../base/combined.ts';
import { TransactionConflict } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import type { Participant, PublishTransaction } from '../../pangu/participant-contract.ts';
import { SqlError } from '../contract.ts';
import { applyChange } from '../core/apply-change.ts';
import { checkExpected, type TargetTable } from '../core/check-expected.ts';
import { changesByTable } from '../core/combine-changes.ts';
import { isSameLayout } from '../core/load-target.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import type { TableChange } from '../core/table-change.ts';
import { splitTableName } from '../core/table-name.ts';
import { storeNextLayout } from '../store/alter-table.ts';
import { createTable } from '../store/create-table.ts';
import { publish } from '../store/publish.ts';
import { linkView, setQuery } from '../store/relation-rows.ts';
import { createSchema } from '../store/schema-store.ts';
import { withTablePaths } from '../store/store-files.ts';
import { setPrograms } from '../store/table-programs.ts';
import { hasTextDates } from '../store/text-dates.ts';
import { type ManifestToCommit, manifestPath } from './manifest.ts';
import { lockTarget, mismatchError } from './read-target.ts';
import { inCurrentForm } from './released-manifest.ts';

/** Lineage has checked before that nothing has changed since the job read it. Errors: the codes of a `Mismatch`, UnknownTable. */
export const commitManifests: Participant<readonly ManifestToCommit[]>['commit'] = async (transaction, manifests) => {
  await commitChanges(transaction, manifests.flatMap(changesOf));
  // Consuming the manifests fences a delayed call: once the job has ended, even a load without files can't be committed.
  const directories = [...new Set(manifests.map(({ directory }) => directory))];
  await transaction.moveFiles(directories.map((directory) => ({ from: manifestPath(directory), to: `${directory}/committed.json` })));
};

function changesOf(manifest: ManifestToCommit): TableChange[] {
  const { directory, changes } = inCurrentForm<ManifestToCommit>(manifest);
  if (!changes) throw new SqlError('InvalidSql', `the new files of a table are gone from ${directory}; run the job again`);
  return changes;
}

async function commitChanges(transaction: PublishTransaction, changes: readonly TableChange[]): Promise<void> {
  const { tx } = transaction;
  const byTable = changesByTable(changes);
  const withSchema = new Map(changes.flatMap((change) => (change.schema ? [[splitTableName(change.table).schema, change]] : [])));
  for (const [name, { owner, schema }] of withSchema) await createSchema(tx, name, owner, schema?.spelling);
  // Tables are locked in the order of their names, to avoid deadlocks.
  await mapTogether([...byTable.keys()].sort(), async (name) => {
    for (const change of byTable.get(name)!) await commitChange(transaction, change);
  });
  // A view may read any of the new tables.
  const views = changes.flatMap(({ table, view }) => (view ? { name: table, reads: view.reads } : []));
  await mapTogether(views, (view) => linkView(tx, view));
}

async function commitChange(transaction: PublishTransaction, change: TableChange): Promise<void> {
  const { tx } = transaction;
  const before = await lockTarget(tx, change);
  const mismatch = checkExpected(before, change);
  if (mismatch) throw mismatchError(mismatch);
  const after = applyChange(before, withFoundDates(change), Date.now());
  if (after.version > (before?.version ?? 0)) {
    await (before ? addVersion(transaction, change, before, after) : addTable(transaction, change, after));
    if (after.query !== null || before?.query) await setQuery(tx, after.id, { query: after.query, dependsOn: [] });
  }
  if (change.description) await describe(tx, { name: after.name, columns: after.columns, ...change.description });
}

function withFoundDates(change: TableChange): TableChange {
  const { inferred, layout, carry, add } = change;
  const files = [...carry, ...add];
  const withDates = inferred && layout.columns.filter((column) => hasTextDates(column, files)).map(({ id }) => id);
  return { ...change, inferred: inferred && { ...inferred, withDates } };
}

async function addTable(transaction: PublishTransaction, { spelling, programs }: TableChange, table: StoredTable): Promise<void> {
  const { tx } = transaction;
  const { id, name } = table;
  const files = await moveIntoTable(transaction, id, table.files);
  await createTable(tx, { ...table, files, spelling }).catch((error) => {
    throw hasCode(error, 'TableExists') ? new TransactionConflict(`${name} was created meanwhile`) : error;
  });
  if (programs) await setPrograms(tx, { name, programs });
}

async function addVersion(transaction: PublishTransaction, change: TableChange, before: TargetTable, after: StoredTable): Promise<void> {
  const { tx } = transaction;
  const { programs = [], key } = change;
  const remove = filesOnlyIn(before, after).map(({ path }) => path);
  const add = await moveIntoTable(transaction, before.id, filesOnlyIn(after, before));
  const changesLayout = !isSameLayout(after, before);
  if (changesLayout || !isDeepStrictEqual(after.columns, before.columns)) await storeNextLayout(tx, before, after);
  const replacesProgram = before.hasProgram && programs.length > 0 && (changesLayout || change.kind === 'overwrite');
  if (replacesProgram) await setPrograms(tx, { name: before.name, programs });
  await publish(tx, before.id, { change: kindOfVersion(change, remove), add, remove, key });
}

/** An append that replaces its batch removes rows, as a merge does. */
function kindOfVersion({ kind }: TableChange, removed: readonly string[]): 'overwrite' | 'merge' | 'insert' {
  if (kind === 'overwrite') return kind;
  return kind === 'insert' && removed.length === 0 ? kind : 'merge';
}

function filesOnlyIn(table: StoredTable, other: StoredTable): TableFile[] {
  const paths = new Set(other.files.map(({ path }) => path));
  return table.files.filter(({ path }) => !paths.has(path));
}

async function moveIntoTable({ moveFiles }: PublishTransaction, id: string, staged: readonly TableFile[]): Promise<TableFile[]> {
  const moved = withTablePaths(id, staged);
  await moveFiles(staged.map(({ path }, i) => ({ from: path, to: moved[i]!.path })));
  return moved;
}

/** Comments need no version of their own. The state says that the table's current version equals its source. */
const describe = combinedStatement(
  'name text, columns jsonb, comment text, state jsonb',
  (given) => sql`update odps.tables t set columns = given.columns, comment = given.comment,
      mirror = coalesce(given.state || jsonb_build_object('version', t.version), t.mirror)
    from ${given} where t.name = given.name`,
);
