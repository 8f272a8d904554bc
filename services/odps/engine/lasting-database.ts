import type { Database } from '../../datasets/client.ts';

export interface LastingDatabase<Kind extends Database> {
  get(): Promise<Kind>;
  /** Undefined before its first user. */
  opened(): Promise<Kind | undefined>;
  close(): Promise<void>;
}

/** Opens a database for its first user. After a fault of its own, DuckDB refuses all further work, and a new one is opened. */
export function lastingDatabase<Kind extends Database>(open: () => Promise<Kind>): LastingDatabase<Kind> {
  let opening: Promise<Kind> | undefined;
  const get = async (): Promise<Kind> => {
    opening ??= open().catch((error) => {
      opening = undefined;
      throw error;
    });
    const database = await opening;
    if (await works(database)) return database;
    opening = undefined;
    return get();
  };
  const opened = async (): Promise<Kind | undefined> => opening?.catch(() => undefined);
  return { get, opened, close: async () => (await opened())?.close() };
}

const works = ({ connection }: Database): Promise<boolean> =>
  connection.run('select 1').then(
    () => true,
    () => false,
  );
