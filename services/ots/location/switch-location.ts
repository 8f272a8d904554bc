/**
 * Switches the database that stores the OTS tables: prepare the new one, fence the old one (make it reject new tables), write the setting, unfence
 * the new one. So at most one accepts new tables at any time. If this process dies midway, no table can be created until a user switches again.
 */

import { Closers } from '../../base/closers.ts';
import { type Database, isDatabaseUnavailable } from '../../base/database.ts';
import { hasCode, messageOf } from '../../base/errors.ts';
import { faultPoint } from '../../base/fault-points.ts';
import { OtsError } from '../contract.ts';
import { invalid } from '../core/errors.ts';
import { describeTablesLocation, TABLES_LOCATION_LOCK_PATH, type TablesLocation } from '../location-contract.ts';
import { openItemsDatabase } from '../store/open-store.ts';
import { copyKeyLimits, fence, unfence } from './fence.ts';
import type { LocationServices } from './follow-location.ts';
import { locateDatabase, readLocationSetting, writeLocationSetting } from './locate.ts';

const isSame = (a: TablesLocation, b: TablesLocation): boolean => a?.database === b?.database;

/** `force`: switch even if the current database was removed. For the errors, see `use` in location-contract.ts. */
export async function switchLocation(services: LocationServices, wanted: TablesLocation, force: boolean): Promise<void> {
  const { nuwa, log } = services;
  const closers = new Closers();
  try {
    const lock = await nuwa.lock(TABLES_LOCATION_LOCK_PATH);
    closers.add(() => lock.release().catch(() => {})); // the lock also ends with the session
    const before = await readLocationSetting(nuwa);
    const isSameDatabase = isSame(before.location, wanted);
    // If the database stays the same, use the new address, in case the router has moved.
    const currentLocation = isSameDatabase ? wanted : before.location;
    const from = await openLocation(services, currentLocation, closers, { mayCreate: false }).catch((error) => {
      if (isSameDatabase || !hasCode(error, 'ResourceNotFoundException')) throw error;
    });
    if (!from && !force) {
      const advice = `To get them back, restore it under its name; see: feitian rds ls --removed. With --force, the cluster goes on without them`;
      throw invalid(`the tables were in ${describeTablesLocation(currentLocation)}, which was removed. ${advice}`);
    }
    const to = isSameDatabase && from ? from : (await openLocation(services, wanted, closers, { mayCreate: true }))!;
    if (from && !isSameDatabase) {
      await copyKeyLimits(from, to);
      await fence(from, describeTablesLocation(currentLocation));
    }
    faultPoint('ots.switch.fenced');
    await writeLocationSetting(nuwa, before, wanted);
    lock.lost.throwIfAborted();
    await unfence(to);
    log.info({ from: before.location?.database ?? null, to: wanted?.database ?? null }, 'ots.database_switched');
  } finally {
    await closers.close();
  }
}

/** Opens and migrates a location's database. @returns undefined if it never held the tables. Errors: those of `locateDatabase`, ValidationException. */
async function openLocation(
  { nuwa, host, own, rdsTls }: LocationServices,
  location: TablesLocation,
  closers: Closers,
  options: { mayCreate: boolean },
): Promise<Database | undefined> {
  if (!location) return own.db;
  const url = (await locateDatabase(nuwa, location, rdsTls)).urlOf(location.database);
  const isReady = await host.migrate(url, options).catch((cause) => {
    const why = `${describeTablesLocation(location)}, at the router on ${location.router}`;
    if (isDatabaseUnavailable(cause)) throw new OtsError('ServiceUnavailable', `${why}, does not answer: ${messageOf(cause)}`, { cause });
    throw invalid(`${why}, cannot have the tables: ${messageOf(cause)}`);
  });
  if (!isReady) return undefined;
  const { db, close } = await openItemsDatabase(url);
  closers.add(close);
  return db;
}
