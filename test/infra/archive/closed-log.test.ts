import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import postgres from 'postgres';
import { expect, test } from 'vitest';
import { ARCHIVE_SETTINGS } from '../../../infra/postgres/archive/settings.ts';
import { removeLinkedPostgresData } from '../../../infra/postgres/embedded/data-directory.ts';
import { startPostgres } from '../start-postgres.ts';

test('Postgres closes its log in time from its start on, so that the last minutes are archived', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-closed-log-'));
  const server = await startPostgres(directory, { ...ARCHIVE_SETTINGS, archive_command: 'true', archive_timeout: '1s' });
  const sql = postgres(server.url, { max: 1, onnotice: () => {} });
  try {
    const file = async () => (await sql`select pg_walfile_name(pg_current_wal_lsn()) as name`)[0]!.name as string;
    await sql`create table notes (text text)`;
    const before = await file();
    await expect.poll(file, { timeout: 20_000 }).not.toBe(before);
  } finally {
    await sql.end();
    await server.stop();
    await removeLinkedPostgresData(join(directory, 'postgres'));
    await rm(directory, { recursive: true, force: true });
  }
});
