import { Batcher } from '../../base/batcher.ts';
import { acceptedSettings, type Database, isDatabaseUnavailable, type OpenDatabase, openDatabase } from '../../base/database.ts';
import type { Item, OtsError } from '../contract.ts';
import type { Table } from '../core/table.ts';
import { findTables } from './catalogue.ts';
import type { ItemAddress } from './keys.ts';
import { readItems } from './read.ts';
import { UnknownOutcome, type Write, type WriteResult, writeAll } from './write.ts';

/** The OTS tables in Postgres. Concurrent requests are batched by `Batcher`, so they share statements and commits. */
export interface Store {
  readonly db: Database;
  findTable(name: string): Promise<Table | undefined>;
  readItem(address: ItemAddress): Promise<Item | undefined>;
  /** Resolves when the change is durable. Errors: ResourceNotFoundException, and those of `write.decide`. */
  write(write: Write): Promise<WriteResult>;
}

const SETTINGS = {
  // Every statement uses a primary key. Stale statistics from when a table was small must not lead to a full scan.
  plan_cache_mode: 'force_generic_plan',
  enable_seqscan: 'off',
  enable_bitmapscan: 'off',
  enable_hashjoin: 'off',
  enable_mergejoin: 'off',
  enable_sort: 'off',
  jit: 'off',
  // A hung frontend holds its item locks for at most this long.
  idle_in_transaction_session_timeout: '10s',
};

export async function openItemsDatabase(url: string): Promise<OpenDatabase> {
  return openDatabase(url, { settings: await acceptedSettings(url, SETTINGS) });
}

export function openStore(db: Database): Store {
  const fail = (_each: unknown, error: unknown): Promise<never> => Promise.reject(error);
  const tables = new Batcher({ work: (names: string[]) => findTables(db, names), onItemFailed: fail, concurrency: 2, batchSizeMax: 1_000 });
  const reads = new Batcher({
    work: (addresses: ItemAddress[]) => readItems(db, addresses),
    onItemFailed: fail,
    concurrency: 2,
    batchSizeMax: 100,
  });
  const writeBatcher = (most: number): Batcher<Write, WriteResult | OtsError> =>
    new Batcher({
      work: (writes) => writeAll(db, writes),
      // A write that may have been committed must not run again.
      onItemFailed: async (write, error) =>
        error instanceof UnknownOutcome || isDatabaseUnavailable(error) ? Promise.reject(error) : (await writeAll(db, [write]))[0]!,
      concurrency: 2,
      batchSizeMax: most,
    });
  // Two batchers, for writes of few and of many items. An item can have 400 KB and a transaction 100 items, so the batch sizes bound the memory.
  const [small, large] = [writeBatcher(100), writeBatcher(8)];
  return {
    db,
    findTable: (name) => tables.add(name),
    readItem: (address) => reads.add(address),
    async write(write) {
      const result = await (write.addresses.length <= 4 ? small : large).add(write);
      if (result instanceof Error) throw result;
      return result;
    },
  };
}
