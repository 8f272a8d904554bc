import { posix } from 'node:path';
import { hasCode, ignoreCodes } from '../../services/base/errors.ts';
import type { KeeperClient } from '../../services/rds/client.ts';
import { type Database, RdsError } from '../../services/rds/contract.ts';
import { type Counts, type DumpSource, rolesFileOf, TRANSFERS_DIRECTORY } from '../../services/rds/transfer-contract.ts';
import { longCallOptions, withPrimary } from './keeper-calls.ts';
import type { RdsServices } from './services.ts';

type Import = { database: Database; source: DumpSource };
type Export = { database: Database; file: string };

/** The activities of imports and exports. Failures: TransferFailed. */
export function createTransferActivities(services: RdsServices) {
  const { pangu } = services;
  const call = <T>(database: Database, use: (keeper: KeeperClient) => Promise<T>): Promise<T> =>
    withPrimary(services, database, use).catch((cause) => {
      // Temporal retries a plain error, so a failover or a crash recovery may take its time.
      if (hasCode(cause, 'NotPossible')) throw new Error(cause.reason);
      if (!hasCode(cause, 'Unimplemented')) throw cause;
      throw new RdsError(
        'TransferFailed',
        `${database.name} still runs an earlier version of Feitian. First run: feitian rds restart ${database.name}`,
      );
    });
  return {
    planDatabaseImport: ({ database, source }: Import): Promise<{ extensions: string[]; notes: string[] }> =>
      call(database, (keeper) => keeper.planImport({ database: database.name, source }, longCallOptions())),

    loadDatabaseImport: ({ database, source }: Import): Promise<Counts & { oid: number }> =>
      call(database, (keeper) => keeper.loadImport({ database: database.name, source }, longCallOptions())),

    publishDatabaseImport: ({ database, oid }: { database: Database; oid: number }): Promise<string[]> =>
      call(database, async (keeper) => (await keeper.publishImport({ database: database.name, oid }, longCallOptions())).notes),

    discardDatabaseImport: (database: Database): Promise<object> =>
      call(database, (keeper) => keeper.discardImport({ database: database.name }, longCallOptions())),

    async planDatabaseExport({ database, file }: Export): Promise<string[]> {
      if (await pangu.stat(file).catch(ignoreCodes('ENOENT'))) throw new RdsError('TransferFailed', `${file} exists; choose another name`);
      return (await call(database, (keeper) => keeper.planExport({ database: database.name }, longCallOptions()))).notes;
    },

    exportDatabase: ({ database, file }: Export): Promise<Counts> =>
      call(database, (keeper) => keeper.exportDump({ database: database.name, file }, longCallOptions())),

    /** Leaves a file alone that is the user's own. */
    async removeTransferredDump({ file }: { file: string }): Promise<void> {
      if (posix.dirname(file) === TRANSFERS_DIRECTORY)
        for (const path of [file, rolesFileOf(file)]) await pangu.rm(path, { force: true, skipTrash: true });
    },
  };
}
