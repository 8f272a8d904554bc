import postgres from 'postgres';
import { pause } from '../../services/base/pause.ts';

/** Id of the advisory lock. An arbitrary number, but the same in every version. */
const SETUP_LOCK = 7_203_690;
const HEARTBEAT_MS = 3_000;

export async function withSql<T>(url: string, work: (sql: postgres.Sql) => Promise<T>): Promise<T> {
  const sql = postgres(url, { max: 1, max_lifetime: null, prepare: false, onnotice: () => {}, connect_timeout: 10 });
  try {
    return await work(sql);
  } finally {
    await sql.end({ timeout: 1 });
  }
}

/** Runs `work` on one server at a time. A frozen holder loses the lock after 30 s. `lost` aborts once the lock is gone. */
export async function withSetupLock(url: string, work: (lost: AbortSignal) => Promise<void>): Promise<void> {
  const released = new AbortController();
  const { signal } = released;
  await withSql(url, (client) =>
    client.begin(async (sql) => {
      await sql`set local idle_in_transaction_session_timeout = '30s'`;
      await sql`select pg_advisory_xact_lock(${SETUP_LOCK})`;
      const heartbeat = async (): Promise<void> => {
        for (; !signal.aborted; await pause(HEARTBEAT_MS, signal)) await sql`select`;
      };
      await Promise.race([work(signal), heartbeat()]).finally(() => released.abort());
    }),
  ).finally(() => released.abort());
}
