/** Makes a job's changes of tables visible. It runs in a Pangu master, in the transaction that publishes the job's other outputs. */

import { randomUUID } from 'node:crypto';
import { sql } from 'drizzle-orm';
import { combinedSelect, combinedStatement, mapTogether } from '../../base/combined.ts';
import { type Queryable, TransactionConflict } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import type { Participant, PublishTransaction } from '../../pangu/participant-contract.ts';
import { isSameLayout } from '../core/load-target.ts';
import { markProvisional, provisionalIds } from '../core/provisional-columns.ts';
import type { TableFile } from '../core/stored-table.ts';
import { splitTableName } from '../core/table-name.ts';
import { writtenBy } from '../core/writers.ts';
import { setNextLayout } from '../store/alter-table.ts';
import { createTable } from '../store/create-table.ts';
import { hasFileOf } from '../store/cursor-marks.ts';
import { publish } from '../store/publish.ts';
import { readDefinition, readTables } from '../store/read-tables.ts';
import { setQuery } from '../store/relation-rows.ts';
import { filesIn } from '../store/replaced-rows.ts';
import { createSchema } from '../store/schema-store.ts';
import { withTablePaths } from '../store/store-files.ts';
import { readPrograms, setPrograms } from '../store/table-programs.ts';
import { markDates } from '../store/text-dates.ts';
import { checkExpected, hasColumn, type LockedTable } from './check-expected.ts';
import { type LoadChange, manifestPath } from './manifest.ts';
import { tableChangesOf } from './staged-changes.ts';
import { filesInScope, type ScopedFile, type TableChange } from './table-change.ts';

/** Lineage has checked before that nothing has changed since the job read it. Errors: those of `checkExpected`, UnknownTable. */
export const commitManifests: Participant<readonly LoadChange[]>['commit'] = async (transaction, manifests) => {
  await commitChanges(transaction, tableChangesOf(manifests));
  // Consuming the manifests fences a delayed call: once the job has ended, even a load without files can't be committed.
  const directories = [...new Set(manifests.map(({ directory }) => directory))];
  await transaction.moveFiles(directories.map((directory) => ({ from: manifestPath(directory), to: `${directory}/committed.json` })));
};

async function commitChanges(transaction: PublishTransaction, changes: readonly TableChange[]): Promise<void> {
  const { tx } = transaction;
  const withSchema = new Map(changes.flatMap((change) => (change.schema ? [[splitTableName(change.table).schema, change]] : [])));
  for (const [name, { owner, schema }] of withSchema) await createSchema(tx, name, owner, schema?.spelling);
  const byTable = new Map<string, TableChange[]>();
  for (const change of changes) byTable.set(change.table, [...(byTable.get(change.table) ?? []), change]);
  // Tables are locked in the order of their names, to avoid deadlocks.
  await mapTogether([...byTable.keys()].sort(), async (name) => {
    for (const change of byTable.get(name)!) await commitChange(transaction, change);
  });
  // A view may read any of the new tables.
  await mapTogether(changes, (change) => linkView(tx, change));
}

async function commitChange(transaction: PublishTransaction, change: TableChange): Promise<void> {
  const { tx } = transaction;
  const table = await lockTable(tx, change.table);
  await checkExpected(tx, change, table);
  const { kind } = change;
  if (kind !== 'describe') {
    const id = table?.id ?? change.newId ?? randomUUID();
    await (table ? addVersion(transaction, { ...change, kind }, table) : addTable(transaction, change, id));
    if (change.view || table?.query) await setQuery(tx, id, { query: change.view?.query ?? null, dependsOn: [] });
  }
  if (change.description) await describe(tx, { name: change.table, columns: change.layout.columns, ...change.description });
}

async function lockTable(tx: Queryable, name: string): Promise<LockedTable | undefined> {
  const table = await readDefinition(tx, name, { lock: true });
  return table && { ...table, hasProgram: (await readPrograms(tx, name)) !== undefined };
}

async function addTable(transaction: PublishTransaction, change: TableChange, id: string): Promise<void> {
  const { tx } = transaction;
  const { table: name, owner, layout, spelling, inferred, programs, writer } = change;
  const files = await moveIntoTable(transaction, id, writtenBy(change.add, writer));
  const columns = inferred ? markProvisional(markDates(layout.columns, files), inferred.withoutValues, 1) : layout.columns;
  await createTable(tx, { id, name, owner, ...layout, columns, files, spelling }).catch((error) => {
    throw hasCode(error, 'TableExists') ? new TransactionConflict(`${name} was created meanwhile`) : error;
  });
  if (programs) await setPrograms(tx, { name, programs });
}

type RowsChange = TableChange & { kind: Exclude<TableChange['kind'], 'describe'> };

async function addVersion(transaction: PublishTransaction, change: RowsChange, table: LockedTable): Promise<void> {
  const { tx } = transaction;
  const { table: name, layout, inferred, programs = [], writer, key } = change;
  const remove = await removedPaths(tx, change);
  const carriesOwnRows = writer !== undefined && (await hasFileOf(tx, writer, remove));
  const staged = [...writtenBy(change.carry, carriesOwnRows ? writer : undefined), ...writtenBy(change.add, writer)];
  const add = await moveIntoTable(transaction, table.id, staged);
  const kind = change.kind === 'insert' && remove.length > 0 ? 'merge' : change.kind;
  const changesLayout = !isSameLayout(layout, table);
  if (kind !== 'overwrite' && add.length + remove.length === 0 && !changesLayout) return;

  const { startsOver = false, withoutValues = [] } = inferred ?? {};
  if (startsOver || changesLayout || provisionalIds(table).length > 0) {
    const isOpen = (id: number): boolean => startsOver || !hasColumn(table, id) || provisionalIds(table).includes(id);
    const columns = inferred ? markDates(layout.columns, add, isOpen) : layout.columns;
    await setNextLayout(tx, table, { ...layout, columns }, withoutValues.filter(isOpen));
  }
  if (table.hasProgram && programs.length > 0 && (changesLayout || kind === 'overwrite')) await setPrograms(tx, { name, programs });
  await publish(tx, table.id, { change: kind, add, remove, key });
}

async function moveIntoTable({ moveFiles }: PublishTransaction, id: string, staged: readonly TableFile[]): Promise<TableFile[]> {
  const moved = withTablePaths(id, staged);
  await moveFiles(staged.map(({ path }, i) => ({ from: path, to: moved[i]!.path })));
  return moved;
}

const filesWithBatch = combinedSelect<{ name: string }, ScopedFile>(
  'name text',
  sql`select path, jsonb_build_object('batch', ranges -> 'batch') as ranges from odps.table_files where "table" = given.name and ranges ? 'batch'`,
);

/** Postgres narrows the files down, so that the cost follows the change. */
async function removedPaths(tx: Queryable, { table: name, remove: { paths, scope } }: TableChange): Promise<string[]> {
  const findInScope = async (): Promise<ScopedFile[]> => {
    if (!scope) return [];
    if (scope.kind === 'batches') return filesInScope(name, await filesWithBatch(tx, { name }), scope);
    return filesIn(tx, name, scope.kind === 'all' ? 'all' : { partitions: scope.partitions });
  };
  return [...new Set([...(await findInScope()).map(({ path }) => path), ...paths])];
}

/** Comments need no version of their own. The state says that the table's current version equals its source. */
const describe = combinedStatement(
  'name text, columns jsonb, comment text, state jsonb',
  (given) => sql`update odps.tables t set columns = given.columns, comment = given.comment,
      mirror = coalesce(given.state || jsonb_build_object('version', t.version), t.mirror)
    from ${given} where t.name = given.name`,
);

async function linkView(tx: Queryable, { table, view }: TableChange): Promise<void> {
  if (!view) return;
  const [own, read] = await Promise.all([readDefinition(tx, table), readTables(tx, view.reads, { withoutFiles: true })]);
  await setQuery(tx, own!.id, { query: view.query, dependsOn: read.map(({ id }) => id) });
}
