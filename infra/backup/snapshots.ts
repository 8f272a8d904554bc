/**
 * Takes snapshots of Feitian's database and of Temporal's two that agree with each other.
 *
 * A snapshot of Postgres covers one database. But every change of a workflow locks its row of the table `shards`, so no workflow changes while that
 * table is locked. The visibility database is filled from a queue in the main one. Its snapshot comes later, so it has all that has left the queue.
 */
import { connectForBackup } from '../../services/archive/connect.ts';
import { prepareSnapshot, type SnapshotExport } from '../postgres/export-snapshot.ts';
import { databaseNames, withDatabase } from '../temporal-server/database-url.ts';

/** The longest that Temporal waits behind the request for the lock, and then for a holder that has frozen. */
const STALL_MS_MAX = 2_000;

export interface Snapshots {
  ids: Record<'temporal' | 'visibility' | 'feitian', string>;
  stoppedMs: number;
}

/** The snapshots are valid while `use` runs. `url` is that of Feitian's database. */
export async function withSnapshots<T>(url: string, use: (snapshots: Snapshots) => Promise<T>): Promise<T> {
  const names = databaseNames(url);
  const temporalUrl = withDatabase(url, names.temporal);
  const opened: SnapshotExport[] = [];
  try {
    for (const each of [temporalUrl, withDatabase(url, names.visibility), url]) opened.push(await prepareSnapshot(each));
    const [temporal, visibility, feitian] = opened;
    const take = async () => ({ temporal: await temporal!.take(), visibility: await visibility!.take(), feitian: await feitian!.take() });
    return await use(await whileWorkflowsWait(temporalUrl, take));
  } finally {
    for (const { end } of opened) end();
  }
}

export async function whileWorkflowsWait(temporalUrl: string, take: () => Promise<Snapshots['ids']>): Promise<Snapshots> {
  const sql = connectForBackup(temporalUrl);
  try {
    await sql.unsafe(`set lock_timeout = ${STALL_MS_MAX}; set idle_in_transaction_session_timeout = ${STALL_MS_MAX}`);
    const startedMs = performance.now();
    await sql.unsafe('begin; lock table shards in exclusive mode');
    const ids = await take();
    // The driver replaces a lost connection without an error.
    const held = await sql`select from pg_locks where pid = pg_backend_pid() and relation = 'shards'::regclass`.catch(() => []);
    if (held.length === 0) throw new Error('Temporal continued before the snapshots of the databases were taken');
    await sql`rollback`;
    return { ids, stoppedMs: Math.round(performance.now() - startedMs) };
  } finally {
    await sql.end({ timeout: 0 });
  }
}
