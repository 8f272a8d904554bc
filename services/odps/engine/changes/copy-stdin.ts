/** `copy … from stdin`. Each batch of rows is checked and stored while the next one arrives, and all are published together at the end. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { quoted } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import type { ChangeOf } from '../../core/change.ts';
import type { StoredTable, TableFile } from '../../core/stored-table.ts';
import type { TableColumn } from '../../core/table-columns.ts';
import { namedColumn, refuseDuplicates } from '../../core/target-columns.ts';
import { interruptOn } from '../../interrupt-on.ts';
import { COPY_ROW_BYTES_MAX } from '../../session-contract.ts';
import { saveRows } from '../save-result.ts';
import { takeTurn } from '../turns.ts';
import { typesByName } from '../types-by-name.ts';
import { type ChangeContext, checkUnpublishedAge, countRows, findWritableTable, type PreparedChange } from './context.ts';

/** Larger batches give fewer files, and need more memory. */
const BATCH_BYTES = 64 << 20;

export const prepareCopyStdin = (context: ChangeContext, change: ChangeOf<'copy stdin'>): PreparedChange => ({
  parameters: [],
  close() {},
  async run(_, signal, input) {
    if (!input) throw new SqlError('InvalidSql', "copy from stdin needs a Postgres client; here, write copy … from 'FILE'");
    const { database, store } = context.services;
    const table = await findWritableTable(context, change.table);
    const targets = change.columns?.map((name) => namedColumn(table, name)) ?? table.columns;
    refuseDuplicates(targets);
    const types = await typesByName(database.connection, new Set(targets.map(({ type }) => type)));
    const beginMs = Date.now();
    const add: TableFile[] = [];
    let storing: Promise<unknown> = Promise.resolve();
    try {
      for await (const batch of batchesOf(input(targets.map(({ name, type }) => ({ name, type: types.get(type)! }))))) {
        await storing;
        storing = storeBatch(context, table, targets, batch, signal).then((files) => add.push(...files));
        storing.catch(() => {}); // The next `await` reports it.
      }
    } finally {
      await storing;
    }
    checkUnpublishedAge(beginMs);
    await store.publish(table.id, { change: 'insert', add, remove: [], columns: table.columns });
    return { command: 'COPY', changed: countRows(add) };
  },
});

async function* batchesOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer[]> {
  let [batch, bytes]: [Buffer[], number] = [[], 0];
  for await (const chunk of chunks) {
    batch.push(chunk);
    bytes += chunk.length;
    if (bytes < BATCH_BYTES) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (bytes > 0) yield batch;
}

async function storeBatch(
  { services: { database, store, scratchDirectory } }: ChangeContext,
  table: StoredTable,
  targets: readonly TableColumn[],
  batch: Buffer[],
  signal: AbortSignal,
): Promise<TableFile[]> {
  const directory = await mkdtemp(join(scratchDirectory, 'query-'));
  const connection = await database.connect();
  const stopWatching = interruptOn(signal, connection);
  try {
    const path = join(directory, 'rows.csv');
    await writeFile(path, batch.splice(0));
    const assigned = targets.map((to, i) => ({ name: `c${i}`, type: 'VARCHAR', to }));
    // A parallel reader has to guess where rows begin, which values with line breaks can mislead.
    const rows = `read_csv(${quoted(path)}, columns = {empty: 'varchar', ${assigned.map(({ name }) => `${name}: 'varchar'`)}}, auto_detect = false, header = false,
      delim = ',', quote = '"', escape = '"', new_line = '\\n', allow_quoted_nulls = false, parallel = false, hive_partitioning = false,
      max_line_size = ${COPY_ROW_BYTES_MAX + 2}, buffer_size = ${COPY_ROW_BYTES_MAX + 2})`;
    const written = await takeTurn(signal, async () => {
      await connection.run(`create temp table batch as from ${rows}`);
      return saveRows({ connection, directory }, 'batch', table, assigned);
    });
    return await store.store(table.id, written, signal);
  } finally {
    stopWatching();
    connection.closeSync();
    await rm(directory, { recursive: true, force: true });
  }
}
