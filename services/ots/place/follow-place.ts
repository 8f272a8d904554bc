/** Keeps a frontend connected to the database that stores the tables. While that is unreachable, every call fails with ServiceUnavailable. */
import { systemClock } from '../../base/clock.ts';
import { type Database, isDatabaseAway } from '../../base/database.ts';
import { hasCode, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { type Limit, OtsError } from '../contract.ts';
import type { Machine } from '../machine.ts';
import { PLACE_PATH, placeText, type RdsPlace } from '../place-contract.ts';
import { RequestLimits } from '../request-limits.ts';
import type { TableArchive } from '../restore/archive.ts';
import { ownArchive } from '../restore/own-archive.ts';
import { openItemsDatabase, openStore, type Store } from '../store/open-store.ts';
import { watchingFence } from './fence.ts';
import { archiveOf, locate, readSetting } from './locate.ts';

/** Poll interval while the tables are in RDS, whose record can change too. A changed setting or a fence triggers a poll at once. */
const LOOK_EVERY_MS = 2_000;
const AT_HOME_LOOK_MS = 60_000;

export interface PlaceParts {
  readonly cluster: string;
  readonly nuwa: NuwaClient;
  readonly machine: Pick<Machine, 'ownArchive' | 'migrate'>;
  /** The cluster's own database. */
  readonly own: { readonly db: Database; readonly url: string };
  readonly log: Logger;
  pangu(): Promise<PanguClient>;
}

/** Everything tied to one database. A call uses the same instance from start to end. */
export interface Connected {
  readonly store: Store;
  readonly limits: RequestLimits;
  archive(): Promise<TableArchive | undefined>;
}

export interface FollowedPlace {
  readonly present: Connected;
  /** Rereads the setting, and resolves when the frontend has applied it. */
  look(): Promise<void>;
  stop(): Promise<void>;
}

export const isPassing = (error: unknown): boolean => isDatabaseAway(error) || hasCode(error, 'ServiceUnavailable');

/** Does not wait for an RDS database, which may start later than the frontend. */
export async function followPlace(
  { cluster, nuwa, machine, own, log, pangu }: PlaceParts,
  { countRefusal, onConnected }: { countRefusal(limit: Limit): void; onConnected(): void },
): Promise<FollowedPlace> {
  const connectedTo = (db: Database, archive: Connected['archive']): Connected => ({
    store: watchingFence(openStore(db), () => loop.wake()),
    limits: new RequestLimits(db, systemClock, countRefusal),
    archive,
  });
  const atHome = connectedTo(own.db, () => ownArchive(machine, { cluster, ...own }));
  let present = (await readSetting(nuwa)).place ? unavailable('the frontend is starting') : atHome;
  let opened: { url: string; close(): Promise<void> } | undefined;
  const become = async (next: Connected, database?: typeof opened): Promise<void> => {
    const before = opened;
    [present, opened] = [next, database];
    await before?.close();
  };

  const connect = async (place: RdsPlace): Promise<boolean> => {
    const url = (await locate(nuwa, place)).urlOf(place.database);
    if (url === opened?.url) return false;
    if (opened || present === atHome) await become(unavailable(`the frontend is connecting to ${placeText(place)}`));
    // A new database with the name of a removed one must not look as if the tables had been deleted.
    if (!(await machine.migrate(url, { mayCreate: false })))
      throw new OtsError('ServiceUnavailable', `${placeText(place)} is not the one that had them; see: feitian ots use`);
    const { db, close } = await openItemsDatabase(url);
    await become(
      connectedTo(db, async () => archiveOf(await locate(nuwa, place), await pangu())),
      { url, close },
    );
    return true;
  };

  const follow = async (): Promise<void> => {
    const { place } = await readSetting(nuwa);
    try {
      if (place ? !(await connect(place)) : present === atHome) return;
    } catch (error) {
      // If only Nuwa fails, keep the current connections.
      if (error instanceof OtsError) await become(unavailable(error.reason));
      else if (!opened) await become(unavailable(`${placeText(place)} does not answer: ${messageOf(error)}`));
      throw error;
    }
    if (!place) await become(atHome);
    log.info({ database: place?.database ?? null }, 'ots.database_opened');
    onConnected();
  };

  let turn = Promise.resolve();
  const look = (): Promise<void> => (turn = turn.catch(() => {}).then(follow));
  const loop: Loop = startLoop({
    name: 'ots.follow_place',
    intervalMs: LOOK_EVERY_MS,
    firstMs: 0,
    isPassing,
    clock: systemClock,
    log,
    round: (): Promise<number> => look().then(() => (present === atHome ? AT_HOME_LOOK_MS : LOOK_EVERY_MS)),
  });
  const stopping = new AbortController();
  const watchSetting = async (): Promise<void> => {
    for await (const _ of nuwa.follow(PLACE_PATH, { signal: stopping.signal })) loop.wake();
  };
  watchSetting().catch((error) => log.error({ error: messageOf(error) }, 'ots.setting_not_followed'));
  return {
    get present() {
      return present;
    },
    look,
    async stop() {
      stopping.abort();
      await loop.stop();
      await turn.catch(() => {});
      await become(unavailable('the frontend is stopping'));
    },
  };
}

function unavailable(why: string): Connected {
  const refuse = (): never => {
    throw new OtsError('ServiceUnavailable', `The tables cannot be reached: ${why}`);
  };
  const db = new Proxy({}, { get: refuse }) as Database;
  const fail = async (): Promise<never> => refuse();
  return {
    store: { db, findTable: fail, readItem: fail, write: fail },
    limits: new RequestLimits(db, systemClock, () => {}),
    archive: fail,
  };
}
