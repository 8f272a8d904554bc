/**
 * Reads the setting in Nuwa that says which database stores the OTS tables (null: the cluster's own), and resolves it to a URL. Passwords never leave
 * this process.
 */
import { ignoreCodes } from '../../base/errors.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { backupStoreOf, connectionUrl, DatabaseRecords, type Login, passwordOf, readKey } from '../../rds/client.ts';
import { ADMIN, type Database } from '../../rds/contract.ts';
import { OtsError } from '../contract.ts';
import { parseTablesLocation, type RdsLocation, TABLES_LOCATION_PATH, type TablesLocation } from '../location-contract.ts';
import type { TableArchive } from '../restore/archive.ts';

export interface LocationSetting {
  readonly location: TablesLocation;
  /** Version of the setting in Nuwa; absent if it was never written. */
  readonly version?: number;
}

export async function readLocationSetting(nuwa: NuwaClient): Promise<LocationSetting> {
  const node = await nuwa.get(TABLES_LOCATION_PATH).catch(ignoreCodes('NoNode'));
  return node ? { location: parseTablesLocation(node.value), version: node.version } : { location: null };
}

/** Fails if the setting has changed since `before` was read. */
export async function writeLocationSetting(nuwa: NuwaClient, before: LocationSetting, location: TablesLocation): Promise<void> {
  const value = Buffer.from(JSON.stringify(location));
  if (before.version === undefined) await nuwa.create(TABLES_LOCATION_PATH, value, { parents: true });
  else await nuwa.set(TABLES_LOCATION_PATH, value, { version: before.version });
}

export interface LocatedDatabase {
  readonly record: Database;
  /** The database's URL at the routers, which forward it to the primary. */
  urlOf(user: string): string;
}

/** Finds the record and credentials of the RDS database that stores the tables. Errors: ResourceNotFoundException, ServiceUnavailable. */
export async function locateDatabase(
  nuwa: NuwaClient,
  { database: name, router }: RdsLocation,
  tls: Login['tls'],
): Promise<LocatedDatabase> {
  const record = await new DatabaseRecords(nuwa).find(name);
  if (!record) throw new OtsError('ResourceNotFoundException', `there is no database ${name}; see: feitian rds ls`);
  if (record.state !== 'open')
    throw new OtsError('ServiceUnavailable', `the database ${name} is being made, upgraded or removed; see: feitian rds status ${name}`);
  const key = await readKey(nuwa, record.id);
  return { record, urlOf: (user) => connectionUrl({ database: record, host: router, user, password: passwordOf(key, record, user), tls }) };
}

export const archiveOf = ({ record, urlOf }: LocatedDatabase, pangu: PanguClient): TableArchive => ({
  store: backupStoreOf(record, pangu),
  cluster: record.id,
  keepMs: record.keepMs,
  adminUrl: urlOf(ADMIN),
  keepCommand: (days) => `feitian rds set ${record.name} --keep ${days}d`,
});
