/**
 * Fills a new table from OSS objects, in the order of their keys. The import's progress is stored in Postgres, as its `Task`. Each transaction writes
 * some items and advances that progress, so each record (a line or row) counts exactly once. An invalid record is counted and skipped. An unreadable
 * file, or input with only invalid records (`keepsTable`), fails the import and deletes the table, by returning undefined to `changeTable`.
 */
import { inTransaction } from '../../base/database.ts';
import { ignoreCodes } from '../../base/errors.ts';
import type { StepPacer } from '../../base/pace.ts';
import { quantity } from '../../base/units.ts';
import { type Item, OtsError } from '../contract.ts';
import { checkItem } from '../core/check-keys.ts';
import { addToTally, type ImportState, importMessage, keepsTable } from '../core/copies/import.ts';
import { formatObjectLocation } from '../core/copies/requests.ts';
import { keyNames, type Table } from '../core/table.ts';
import { pick } from '../core/value.ts';
import type { Frontend } from '../frontend.ts';
import { advanceTask, TaskConflict } from '../store/advance-task.ts';
import { changeTable } from '../store/catalogue.ts';
import { addressOf } from '../store/keys.ts';
import { findTask, type Task, updateTask } from '../store/tasks.ts';
import { writeInTransaction } from '../store/write.ts';
import { copyStep, workFailed } from './copy-step.ts';
import { type ImportReader, withReader } from './import-reader.ts';
import type { FileRecord } from './read-records.ts';
import type { Work } from './work.ts';

type Import = Task<ImportState>;

/** The table has no other writers, so a transaction can be larger than for other work. */
const ITEMS_AT_ONCE = 1_000;

export const importTable: Work = {
  step: copyStep<ImportState>('import', {
    async advance(frontend, task, pace) {
      const table = await frontend.store.findTable(task.state.table.name);
      if (table?.id !== task.state.table.id) throw workFailed(`the table ${task.state.table.name} was removed`);
      await withReader(frontend, task.id, async (reader) => {
        let current = task;
        do current = await importSome(frontend, table, current, reader, pace);
        while (!current.endedAt && pace.hasTime);
      });
      return undefined;
    },
    conclude: async (_frontend, { state }) => importMessage(state),
  }),
  async abandon({ store: { db } }, { task: id, reason, isCancelled }) {
    const task = await findTask<ImportState>(db, 'import', id);
    if (!task || task.endedAt) return;
    const failure = `${isCancelled ? 'the import was cancelled' : reason}; the table was not made`;
    // Delete the table only if the task has not ended. The last step ends it under the same lock, so a complete table is never deleted.
    await changeTable(db, task.state.table, async (table, tx) => {
      const { state } = (await findTask<ImportState>(tx, 'import', id))!;
      return (await updateTask(tx, id, { state: { ...state, isCancelled }, failure })) ? undefined : table;
    }).catch(ignoreCodes('ResourceNotFoundException'));
    await updateTask(db, id, { failure });
  },
};

async function importSome(frontend: Frontend, table: Table, task: Import, reader: ImportReader, pace: StepPacer): Promise<Import> {
  let { state } = task;
  if (state.records === undefined) {
    const file = await reader.nextFile(state);
    if (!file) return finish(frontend, task);
    state = { ...state, file, files: state.files + 1, records: 0 };
  }
  const { records, isEnd } = await reader.read(table, state, pace.atOnce(ITEMS_AT_ONCE));
  // An exported item may predate an index and not match its key type. It is imported anyway, without an entry in that index.
  const checked = state.found.isExport ? { ...table, indexes: [] } : table;
  const { items, errors, notes, bytes } = classifyRecords(
    checked,
    formatObjectLocation({ bucket: state.source.bucket, prefix: state.file!.key }),
    records,
  );
  const next = await inTransaction(frontend.store.db, async (tx) => {
    const results = await writeInTransaction(
      tx,
      items.map(({ item }) => ({ addresses: [addressOf(table, item)], decide: () => [item] })),
    );
    const duplicates = results.flatMap((result, i) => {
      // A write fails only if the table was removed, which means that the task has ended.
      if (result instanceof OtsError) throw new TaskConflict();
      return result.before[0] ? [`${items[i]!.where}: ${JSON.stringify(pick(items[i]!.item, keyNames(table)))}`] : [];
    });
    return advanceTask(tx, task, {
      ...state,
      records: isEnd ? undefined : state.records! + records.length,
      items: state.items + items.length + errors.length,
      bytes: state.bytes + bytes,
      errors: addToTally(state.errors, errors),
      duplicates: addToTally(state.duplicates, duplicates),
      notes: addToTally(state.notes, notes),
    });
  });
  await pace.record(items.length + errors.length, bytes);
  return next;
}

function classifyRecords(table: Table, path: string, records: readonly FileRecord[]) {
  const classified = { items: [] as { item: Item; where: string }[], errors: [] as string[], notes: [] as string[], bytes: 0 };
  for (const record of records) {
    if ('note' in record) {
      classified.notes.push(`${path}: ${record.note}`);
      continue;
    }
    const where = `${path}, ${record.where}`;
    classified.bytes += record.bytes;
    try {
      const item = record.toItem();
      checkItem(table, item);
      classified.items.push({ item, where });
    } catch (error) {
      if (!(error instanceof OtsError)) throw error;
      classified.errors.push(`${where}: ${error.reason}`);
    }
  }
  return classified;
}

/** As in DynamoDB, an import with errors has failed, but the table has the other items. */
async function finish({ store: { db } }: Frontend, task: Import): Promise<Import> {
  const state = { ...task.state, isRead: true };
  const { source, found, files, items, errors, duplicates } = state;
  if (files !== found.files) throw workFailed(`objects at ${formatObjectLocation(source)} were replaced or removed during the import`);
  if (found.items !== undefined && found.items !== items)
    throw workFailed(
      `the manifest of the export counts ${quantity(found.items, 'item')}, but its files have ${items}. To import them anyway, name the directory data/ of the export`,
    );
  // The items of an export have distinct keys.
  if (found.isExport && duplicates.count > 0)
    throw workFailed(
      `this is not the key of the exported table: ${quantity(duplicates.count, 'item')} would replace another, such as ${duplicates.first[0]}`,
    );
  let ended = task;
  await changeTable(db, state.table, async (table, tx) => {
    ended = await advanceTask(tx, task, state, { failure: errors.count > 0 ? importMessage(state) : undefined });
    return keepsTable(state) ? { ...table, isCreating: undefined } : undefined;
  });
  return ended;
}
