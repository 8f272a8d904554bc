/** pandas's `to_sql` with 2,000 rows, beside Postgres. */
import { readFile } from 'node:fs/promises';
import type { TestCluster } from '../../helpers/cluster.ts';
import { startOutsideDatabase } from '../../helpers/outside-databases.ts';
import { untilQuiet } from '../host-load.ts';
import type { Row } from '../main.ts';
import { runPython } from './run-python.ts';

export async function compareInserts(test: TestCluster, python: string): Promise<Row> {
  const { address, user, passwordFile } = test.cluster.info.sql!;
  const url = `postgresql://${user}:${encodeURIComponent((await readFile(passwordFile!, 'utf8')).trim())}@${address}/feitian`;
  const postgres = await startOutsideDatabase('postgres');
  try {
    await untilQuiet();
    const found = await runPython<Record<string, [number, number]>>(python, 'to-sql.py', url, postgres.url);
    const figures = Object.entries(found).flatMap(([driver, [ours, theirs]]) => [
      [`${driver}, seconds`, ours],
      [`${driver}, Feitian / Postgres`, ours / theirs],
    ]);
    return { what: 'to_sql', figures: Object.fromEntries(figures) };
  } finally {
    await postgres.stop();
  }
}
