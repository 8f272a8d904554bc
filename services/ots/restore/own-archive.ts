import { sql } from 'drizzle-orm';
import { REQUESTS_DIRECTORY } from '../../archive/client.ts';
import { openStore } from '../../backup/client.ts';
import { type Queryable, rows } from '../../base/database.ts';
import type { OtsHost } from '../host.ts';
import type { TableArchive } from './archive.ts';

/** Returns the WAL archive of the cluster's own database, for restoring OTS tables, or undefined if archiving is off. */
export async function ownArchive(
  host: Pick<OtsHost, 'ownArchive'>,
  { cluster, url, db }: { cluster: string; url: string; db: Queryable },
): Promise<TableArchive | undefined> {
  const settings = host.ownArchive();
  if (!settings) return undefined;
  // Ignore stale settings: they remain in the directory of a cluster that has switched to the server at FEITIAN_DATABASE_URL.
  const [server] = await rows<{ command: string }>(db, sql`select current_setting('archive_command') as command`);
  if (!server!.command.includes(REQUESTS_DIRECTORY)) return undefined;
  const keepCommand = (days: number): string => `feitian archive start PLACE --keep ${days}d`;
  return { store: openStore(settings.directory), cluster, keepMs: settings.keepMs, adminUrl: url, keepCommand };
}
