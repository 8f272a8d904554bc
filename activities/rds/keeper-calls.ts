/** Activities that call the keepers of a database (the processes that run its Postgres instances). */
import { Context } from '@temporalio/activity';
import { hasCode } from '../../services/base/errors.ts';
import { type KeeperClient, Keepers } from '../../services/rds/client.ts';
import { type Database, RdsError } from '../../services/rds/contract.ts';
import { settingsOf } from '../../services/rds/core/postgres-settings.ts';
import type { Inspection } from '../../services/rds/keeper-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { RdsServices } from './services.ts';

/** How long to wait for a primary: the longest that a failover may take. */
const PRIMARY_MS_MAX = 30_000;
const RETRY_MS = 500;
/** Effectively no timeout, because a backup's duration depends on the data size. The call fails if the keeper dies. */
const CALL_MS_MAX = 7 * 86_400_000;

const INSPECT_MS_MAX = 120_000;

export const longCallOptions = () => ({ timeoutMs: CALL_MS_MAX, signal: Context.current().cancellationSignal });

/** Calls `use` with the primary's keeper. Retries while there is no primary or the call fails with NotPossible. */
export function withPrimary<T>(
  services: RdsServices,
  database: Database,
  use: (keeper: KeeperClient, node: string) => Promise<T>,
): Promise<T> {
  const keepers = new Keepers(services);
  const untilMs = performance.now() + PRIMARY_MS_MAX;
  return withHeartbeats(async ({ sleep, check }) => {
    for (;;) {
      try {
        const primary = await keepers.primary(database);
        if (!primary) throw new RdsError('NotPossible', `${database.name} has no primary; see: feitian rds status ${database.name}`);
        return await use(primary.keeper, primary.instance.node);
      } catch (error) {
        check();
        if (!hasCode(error, 'NotPossible') || performance.now() > untilMs) throw error;
        await sleep(RETRY_MS);
      }
    }
  });
}

export function createKeeperActivities(services: RdsServices) {
  return {
    /** `database` must contain the new parameter values. @returns whether they need a restart. Failures: InvalidParameter. */
    checkDatabaseParameters: ({ database, changed }: { database: Database; changed: string[] }): Promise<boolean> =>
      withPrimary(services, database, async (keeper) => {
        return (await keeper.checkParameters({ database: database.name, parameters: settingsOf(database), changed })).needsRestart;
      }),

    /** Inspection results of the keepers that answer, by node. Null for a keeper whose Feitian release lacks this call. */
    inspectDatabase: (database: Database): Promise<Record<string, Inspection | null>> =>
      withHeartbeats(async () => {
        const keepers = new Keepers(services);
        const [clients, answering] = [await keepers.of(database), await keepers.instances(database)];
        const inspect = (node: string): Promise<Inspection | null> | undefined =>
          clients
            .get(node)
            ?.inspect({ database: database.name }, { timeoutMs: INSPECT_MS_MAX })
            .catch((error) => {
              if (!hasCode(error, 'Unimplemented')) throw error;
              return null;
            });
        return Object.fromEntries(await Promise.all(answering.map(async ({ node }) => [node, await inspect(node)])));
      }),

    switchDatabase: ({ database, to }: { database: Database; to: string }): Promise<void> =>
      withPrimary(services, database, async (keeper, node) => {
        if (node !== to) await keeper.switchover({ database: database.name, to }, longCallOptions());
      }),

    /** `isNew` forces a new base backup even if one exists. @returns why the backup's test restore failed, or null. Failures: BackupFailed. */
    backUpDatabase: ({ database, isNew }: { database: Database; isNew: boolean }): Promise<string | null> =>
      withPrimary(
        services,
        database,
        async (keeper) => (await keeper.backUp({ database: database.name, isNew }, longCallOptions())).problem ?? null,
      ),

    /** Failures: PostgresFailed, InvalidParameter, NoRoom. */
    checkDatabaseUpgrade: ({ database, to }: { database: Database; to: number }): Promise<void> =>
      withPrimary(
        services,
        database,
        async (keeper) => void (await keeper.checkUpgrade({ database: database.name, to }, longCallOptions())),
      ),

    /** Failures: PostgresFailed. */
    createDatabaseExtensions: ({ database, extensions }: { database: Database; extensions: string[] }): Promise<object> =>
      withPrimary(services, database, (keeper) => keeper.createExtensions({ database: database.name, extensions }, longCallOptions())),

    restartDatabaseIfNeeded: ({ database, node }: { database: Database; node: string }): Promise<void> =>
      withHeartbeats(async () => {
        await (await new Keepers(services).of(database)).get(node)?.restartIfNeeded({ database: database.name }, longCallOptions());
      }),
  };
}
