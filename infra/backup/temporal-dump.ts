/** Dumps, checks and loads the tables of Temporal's real server. `url` is always that of Feitian's database. */
import { prepareTransaction } from '../../services/archive/connect.ts';
import { BackupError, gunzipped, readStored } from '../../services/backup/client.ts';
import type { BackupStore } from '../../services/backup/contract.ts';
import { type TablesDump, type TemporalDump, tablesOf } from '../../services/backup/core/manifest.ts';
import { quantity } from '../../services/base/units.ts';
import { databaseNames, withDatabase } from '../temporal-server/database-url.ts';
import { withSql } from '../temporal-server/setup-lock.ts';
import { dumpTables, inSnapshot, qualifiedName, readSequences, tableShapes } from './dump-database.ts';
import { loadSequences, loadTable } from './load-database.ts';
import type { Snapshots } from './snapshots.ts';
import { countRows, RowCounter } from './table-text.ts';

const SCHEMAS = ['public'];
/** With `cluster_membership`, a restored server would try to join the original's. A new schema comes with the other tables. */
const LEFT_OUT = ['cluster_membership', 'feitian_versions', 'schema_version', 'schema_update_history'];

type Kind = keyof TemporalDump['databases'];
export const temporalUrlOf = (url: string, kind: Kind = 'temporal'): string => withDatabase(url, databaseNames(url)[kind]);

export async function dumpTemporal(url: string, { ids, stoppedMs }: Snapshots, store: BackupStore, prefix: string): Promise<TemporalDump> {
  const versions = new Set<string>();
  const dump = (kind: Kind): Promise<TablesDump> =>
    inSnapshot(temporalUrlOf(url, kind), ids[kind], async (sql) => {
      for (const { schema } of await sql`select schema from feitian_versions`) versions.add(schema);
      const shapes = (await tableShapes(sql, SCHEMAS)).filter(({ name }) => !LEFT_OUT.includes(name));
      return { tables: await dumpTables(sql, shapes, store, `${prefix}${kind}/`), sequences: await readSequences(sql, SCHEMAS) };
    });
  const databases = { temporal: await dump('temporal'), visibility: await dump('visibility') };
  if (versions.size !== 1) throw new Error("Temporal's schema is being upgraded");
  return { version: [...versions][0]!, databases, stoppedMs };
}

/** The databases must have the schema of `dump.version`. Errors: Damaged. */
export async function loadTemporal(url: string, store: BackupStore, dump: TemporalDump): Promise<void> {
  for (const [kind, { tables, sequences }] of Object.entries(dump.databases))
    await withSql(temporalUrlOf(url, kind as Kind), (client) =>
      client.begin(async (sql) => {
        await prepareTransaction(sql);
        await sql.unsafe(`truncate ${tables.map(qualifiedName).join(', ')}`);
        for (const table of tables) await loadTable(sql, store, table, qualifiedName(table));
        await loadSequences(sql, sequences);
        await sql`analyze`;
      }),
    );
}

/** Compares every row with the manifest, without a server. @returns a summary. Errors: Damaged. */
export async function checkTemporalDump(store: BackupStore, dump: TemporalDump): Promise<string> {
  for (const { file, rows, fingerprint } of tablesOf(dump)) {
    const counter = new RowCounter();
    for await (const _ of countRows(gunzipped(readStored(store, file)), counter));
    if (counter.count.rows !== rows || counter.count.fingerprint !== fingerprint)
      throw new BackupError('Damaged', `${file.name} does not have the rows that the manifest describes`);
  }
  return `${quantity(tablesOf(dump).length, 'table')} match their checksums`;
}
