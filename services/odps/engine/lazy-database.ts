import { succeeds } from '../../base/errors.ts';
import type { Database } from '../../datasets/client.ts';

export interface LazyDatabase<Kind extends Database> {
  get(): Promise<Kind>;
  /** Resolves to undefined if the database has not been opened yet. */
  opened(): Promise<Kind | undefined>;
  close(): Promise<void>;
}

/** Opens a database on first use, and reopens it after a fatal error, since DuckDB then refuses all further work. */
export function lazyDatabase<Kind extends Database>(open: () => Promise<Kind>): LazyDatabase<Kind> {
  let opening: Promise<Kind> | undefined;
  const get = async (): Promise<Kind> => {
    opening ??= open().catch((error) => {
      opening = undefined;
      throw error;
    });
    const database = await opening;
    if (await isUsable(database)) return database;
    opening = undefined;
    return get();
  };
  const opened = async (): Promise<Kind | undefined> => opening?.catch(() => undefined);
  return { get, opened, close: async () => (await opened())?.close() };
}

const isUsable = ({ connection }: Database): Promise<boolean> => succeeds(connection.run('select 1'));
