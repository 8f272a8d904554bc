/** Streams whole OTS tables to SQL queries (ODPS). Each call is one transaction, which holds a connection for as long as its caller reads. */
import { sql } from 'drizzle-orm';
import { isDatabaseUnavailable, type Queryable } from '../base/database.ts';
import { Slots } from '../base/slots.ts';
import type { ServiceHandlers } from '../kuafu/contract.ts';
import { keyAttributes, type Table } from './core/table.ts';
import type { Frontend } from './frontend.ts';
import { OtsRowsError, type OtsTableSummary, type otsRowsService } from './rows-contract.ts';
import { findTables, listTables, sumUsage } from './store/catalogue.ts';
import { intArray } from './store/columns.ts';
import { FULL_RANGE } from './store/keys.ts';
import { readAll } from './store/read.ts';

/** Limit on concurrent reads. Further readers wait, which leaves most connections and CPU time for calls on items. */
const READERS_MAX = 2;
/** A caller that reads no message for this long is cut off, so that another can read. */
const STALL_MS = 30_000;
const MESSAGE_BYTES = 2 ** 20;

type Handlers = ServiceHandlers<typeof otsRowsService>;
type Send = Parameters<Handlers['read']>[1]['send'];

export function rowsHandlers(frontend: Pick<Frontend, 'store'>, stallMs = STALL_MS): Handlers {
  const readers = new Slots(READERS_MAX);
  return {
    async list() {
      const { db } = frontend.store;
      const tables = (await listTables(db).catch(translateUnavailable)).filter(({ isCreating }) => !isCreating);
      // This lookup only serves to throw if the tables have moved to another database.
      if (tables.length === 0) await frontend.store.findTable('').catch(translateUnavailable);
      return { tables: await summarize(db, tables).catch(translateUnavailable) };
    },
    async read({ names }, { send, signal }) {
      await readers.take(1, signal);
      try {
        await frontend.store.db
          .transaction(async (tx) => {
            await tx.execute(sql`set transaction isolation level repeatable read, read only`);
            // A slow reader leaves the transaction idle, so raise the timeout. The default is meant for writers, which hold locks.
            await tx.execute(sql`select set_config('idle_in_transaction_session_timeout', ${String(2 * STALL_MS)}, true)`);
            await sendTables(tx, names, (body, bytes) => failIfStalled(stallMs, send(body, bytes)));
          })
          .catch(translateUnavailable);
        return {};
      } finally {
        readers.release(1);
      }
    },
  };
}

/** Sends the tables' summaries, then their items as JSON lines. In a message, `place` is the index of the table that its bytes belong to. */
async function sendTables(tx: Queryable, names: readonly string[], send: Send): Promise<void> {
  const tables = (await findTables(tx, names)).map((table, i) => {
    if (!table || table.isCreating) throw new OtsRowsError('UnknownTable', `there is no table ${names[i]}`);
    return table;
  });
  await send({ tables: await summarize(tx, tables) });
  for (const [tableIndex, { id }] of tables.entries())
    for await (const found of readAll(tx, { tableId: id, range: FULL_RANGE })) {
      const lines = Buffer.from(found.map(({ item }) => `${JSON.stringify(item)}\n`).join(''));
      for (let at = 0; at < lines.length; at += MESSAGE_BYTES) await send({ place: tableIndex }, lines.subarray(at, at + MESSAGE_BYTES));
    }
}

async function summarize(db: Queryable, tables: readonly Table[]): Promise<OtsTableSummary[]> {
  const usage = await sumUsage(db, sql`table_id`, sql`table_id = any(${intArray(tables.map(({ id }) => id))}) and index_id = 0`);
  return tables.map((table) => ({ name: table.name, keys: keyAttributes(table), items: 0, bytes: 0, ...usage.get(table.id) }));
}

function failIfStalled(ms: number, sending: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new OtsRowsError('Interrupted', `the reader has taken nothing for ${ms / 1000} s`)), ms);
    sending.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

function translateUnavailable(error: unknown): never {
  throw isDatabaseUnavailable(error) ? new OtsRowsError('Interrupted', 'their database does not answer', { cause: error }) : error;
}
