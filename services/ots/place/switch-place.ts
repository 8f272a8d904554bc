/**
 * Switches the tables' database, in this order: prepare the new one, fence the old one, write the setting, unfence the new one. So at most one of
 * them accepts new tables at any time. If a frontend dies midway, no table can be created until a user switches again, to either database.
 */

import { Closers } from '../../base/closers.ts';
import { type Database, isDatabaseAway } from '../../base/database.ts';
import { hasCode, messageOf } from '../../base/errors.ts';
import { faultPoint } from '../../base/fault-points.ts';
import { OtsError } from '../contract.ts';
import { invalid } from '../core/errors.ts';
import { PLACE_LOCK_PATH, placeText, type TablesPlace } from '../place-contract.ts';
import { openItemsDatabase } from '../store/open-store.ts';
import { copyKeyLimits, fence, unfence } from './fence.ts';
import type { PlaceParts } from './follow-place.ts';
import { locate, readSetting, writeSetting } from './locate.ts';

const isSame = (a: TablesPlace, b: TablesPlace): boolean => a?.database === b?.database;

/** See `use` in location-contract.ts. */
export async function switchPlace(parts: PlaceParts, wanted: TablesPlace, force: boolean): Promise<void> {
  const { nuwa, log } = parts;
  const closers = new Closers();
  try {
    const lock = await nuwa.lock(PLACE_LOCK_PATH);
    closers.add(() => lock.release().catch(() => {})); // the lock also ends with the session
    const before = await readSetting(nuwa);
    const stays = isSame(before.place, wanted);
    // If the database stays the same, use the new address, in case the router has moved.
    const present = stays ? wanted : before.place;
    const from = await openPlace(parts, present, closers, { mayCreate: false }).catch((error) => {
      if (stays || !hasCode(error, 'ResourceNotFoundException')) throw error;
    });
    if (!from && !force) {
      const ways = `To get them back, restore it under its name; see: feitian rds ls --removed. With --force, the cluster goes on without them`;
      throw invalid(`the tables were in ${placeText(present)}, which was removed. ${ways}`);
    }
    const to = stays && from ? from : (await openPlace(parts, wanted, closers, { mayCreate: true }))!;
    if (from && !stays) {
      await copyKeyLimits(from, to);
      await fence(from, placeText(present));
    }
    faultPoint('ots.switch.fenced');
    await writeSetting(nuwa, before, wanted);
    lock.lost.throwIfAborted();
    await unfence(to);
    log.info({ from: before.place?.database ?? null, to: wanted?.database ?? null }, 'ots.database_switched');
  } finally {
    await closers.close();
  }
}

/** @returns undefined if the tables have never been in this database. Errors: those of `locate`, ValidationException. */
async function openPlace(
  { nuwa, machine, own }: PlaceParts,
  place: TablesPlace,
  closers: Closers,
  options: { mayCreate: boolean },
): Promise<Database | undefined> {
  if (!place) return own.db;
  const url = (await locate(nuwa, place)).urlOf(place.database);
  const isReady = await machine.migrate(url, options).catch((cause) => {
    const why = `${placeText(place)}, at the router on ${place.router}`;
    if (isDatabaseAway(cause)) throw new OtsError('ServiceUnavailable', `${why}, does not answer: ${messageOf(cause)}`, { cause });
    throw invalid(`${why}, cannot have the tables: ${messageOf(cause)}`);
  });
  if (!isReady) return undefined;
  const { db, close } = await openItemsDatabase(url);
  closers.add(close);
  return db;
}
