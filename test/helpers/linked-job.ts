import { afterAll } from 'vitest';
import { createJobAt } from '../../activities/fuxi/repair/job-at.ts';
import type { Sources } from '../../activities/fuxi/repair/sources.ts';
import { openDatabase } from '../../services/datasets/duckdb/database.ts';
import { linkQueries } from '../../services/fuxi/sql/link-queries.ts';
import { nameJobTables } from '../../services/odps/stages/name-job-tables.ts';

/** Parses and links documents, until the test file ends. */
export async function openJobAt(): Promise<Sources['jobAt']> {
  const database = await openDatabase({ threads: 1, memoryMiB: 64, directories: [], spillDirectory: '' });
  afterAll(() => database.close());
  return createJobAt((job) => linkQueries(job, nameJobTables, async () => ({ connection: database.connection, close() {} })));
}

export const dailyJob = (sql: string, more: object) => ({
  name: 'a',
  schedule: { cron: '@daily' },
  tasks: { t: { run: { sql }, ...more } },
});
