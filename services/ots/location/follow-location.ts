/** Keeps a frontend (OTS server) connected to the database with the tables: the cluster's own, or an RDS one that a setting in Nuwa names. */
import { systemClock } from '../../base/clock.ts';
import { type Database, isDatabaseUnavailable } from '../../base/database.ts';
import { hasCode, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Login } from '../../rds/client.ts';
import { type Limit, OtsError } from '../contract.ts';
import type { OtsHost } from '../host.ts';
import { describeTablesLocation, type RdsLocation, TABLES_LOCATION_PATH } from '../location-contract.ts';
import { RequestLimits } from '../request-limits.ts';
import type { TableArchive } from '../restore/archive.ts';
import { ownArchive } from '../restore/own-archive.ts';
import { openItemsDatabase, openStore, type Store } from '../store/open-store.ts';
import { withFenceCheck } from './fence.ts';
import { archiveOf, locateDatabase, readLocationSetting } from './locate.ts';

/** Poll interval while the tables are in RDS, whose record can change too. A changed setting, or a fenced database, triggers a poll at once. */
const RDS_POLL_MS = 2_000;
const OWN_DATABASE_POLL_MS = 60_000;

export interface LocationServices {
  readonly cluster: string;
  readonly nuwa: NuwaClient;
  readonly host: Pick<OtsHost, 'ownArchive' | 'migrate'>;
  /** The cluster's own database. */
  readonly own: { readonly db: Database; readonly url: string };
  readonly rdsTls?: Login['tls'];
  readonly log: Logger;
  pangu(): Promise<PanguClient>;
}

/** Everything tied to one database. A call uses the same binding from start to end. */
export interface DatabaseBinding {
  readonly store: Store;
  readonly limits: RequestLimits;
  archive(): Promise<TableArchive | undefined>;
}

export interface LocationFollower {
  readonly current: DatabaseBinding;
  /** Rereads the setting, and resolves when the frontend has applied it. */
  refresh(): Promise<void>;
  stop(): Promise<void>;
}

export const isTransientFailure = (error: unknown): boolean => isDatabaseUnavailable(error) || hasCode(error, 'ServiceUnavailable');

/** Does not wait for an RDS database, which may start later than the frontend. While it is down, calls get ServiceUnavailable. */
export async function followLocation(
  { cluster, nuwa, host, own, rdsTls, log, pangu }: LocationServices,
  { countThrottled, onConnected }: { countThrottled(limit: Limit): void; onConnected(): void },
): Promise<LocationFollower> {
  const bindingFor = (db: Database, archive: DatabaseBinding['archive']): DatabaseBinding => ({
    store: withFenceCheck(openStore(db), () => loop.wake()),
    limits: new RequestLimits(db, systemClock, countThrottled),
    archive,
  });
  const ownDatabase = bindingFor(own.db, () => ownArchive(host, { cluster, ...own }));
  let current = (await readLocationSetting(nuwa)).location ? unavailableBinding('the frontend is starting') : ownDatabase;
  let rdsConnection: { url: string; close(): Promise<void> } | undefined;
  const switchTo = async (next: DatabaseBinding, database?: typeof rdsConnection): Promise<void> => {
    const oldConnection = rdsConnection;
    [current, rdsConnection] = [next, database];
    await oldConnection?.close();
  };

  const connect = async (location: RdsLocation): Promise<boolean> => {
    const url = (await locateDatabase(nuwa, location, rdsTls)).urlOf(location.database);
    if (url === rdsConnection?.url) return false;
    if (rdsConnection || current === ownDatabase)
      await switchTo(unavailableBinding(`the frontend is connecting to ${describeTablesLocation(location)}`));
    // Don't create the schema: a new database with the name of a removed one would look as if the tables had been deleted.
    if (!(await host.migrate(url, { mayCreate: false })))
      throw new OtsError('ServiceUnavailable', `${describeTablesLocation(location)} is not the one that had them; see: feitian ots use`);
    const { db, close } = await openItemsDatabase(url);
    await switchTo(
      bindingFor(db, async () => archiveOf(await locateDatabase(nuwa, location, rdsTls), await pangu())),
      { url, close },
    );
    return true;
  };

  const follow = async (): Promise<void> => {
    const { location } = await readLocationSetting(nuwa);
    try {
      if (location ? !(await connect(location)) : current === ownDatabase) return;
    } catch (error) {
      // If only Nuwa fails, keep the current connections.
      if (error instanceof OtsError) await switchTo(unavailableBinding(error.reason));
      else if (!rdsConnection)
        await switchTo(unavailableBinding(`${describeTablesLocation(location)} does not answer: ${messageOf(error)}`));
      throw error;
    }
    if (!location) await switchTo(ownDatabase);
    log.info({ database: location?.database ?? null }, 'ots.database_opened');
    onConnected();
  };

  let queue = Promise.resolve();
  const refresh = (): Promise<void> => (queue = queue.catch(() => {}).then(follow));
  const loop: Loop = startLoop({
    name: 'ots.follow_place',
    intervalMs: RDS_POLL_MS,
    firstMs: 0,
    isTransient: isTransientFailure,
    clock: systemClock,
    log,
    round: (): Promise<number> => refresh().then(() => (current === ownDatabase ? OWN_DATABASE_POLL_MS : RDS_POLL_MS)),
  });
  const stopping = new AbortController();
  const onError = (error: unknown): void => log.error({ error: messageOf(error) }, 'ots.setting_not_followed');
  void keepFollowing(nuwa, TABLES_LOCATION_PATH, { withSelf: true, signal: stopping.signal, onUpdate: () => loop.wake(), onError });
  return {
    get current() {
      return current;
    },
    refresh,
    async stop() {
      stopping.abort();
      await loop.stop();
      await queue.catch(() => {});
      await switchTo(unavailableBinding('the frontend is stopping'));
    },
  };
}

function unavailableBinding(why: string): DatabaseBinding {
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
