import postgres from 'postgres';
import { hasCode } from '../../base/errors.ts';
import type { ServiceHandlers } from '../../kuafu/contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { type Database, RdsError } from '../contract.ts';
import { refusesWrites } from '../core/postgres-settings.ts';
import { withSql } from '../keeper/connect.ts';
import type { KeeperContext } from '../keeper/engine.ts';
import { applyRoles } from '../keeper/owner.ts';
import type { RunningInstance } from '../keeper/running.ts';
import type { keeperService } from '../keeper-contract.ts';
import { exportDump, planExport } from './export-dump.ts';
import { loadDump } from './load-dump.ts';
import { planImport } from './plan-import.ts';
import { dropStaging, publishStaging } from './staging.ts';
import type { Transfer } from './tool.ts';

type Handlers = Pick<
  ServiceHandlers<typeof keeperService>,
  `${'plan' | 'load' | 'publish' | 'discard'}Import` | 'planExport' | 'exportDump'
>;

interface TransferServices extends KeeperContext {
  pangu: PanguClient;
  record(): Database;
  /** Errors: NotPossible, unless this instance is the primary of the named database. */
  primary(name: string): RunningInstance;
}

/** The keeper's calls for imports and exports. */
export function createTransferHandlers({ home, key, programs, pangu, record, primary }: TransferServices): Handlers {
  const files: Transfer['files'] = {
    read: (path) => pangu.createReadStream(path),
    write: (path) => pangu.createWriteStream(path, { parents: true }),
  };
  const run = async <T>(name: string, signal: AbortSignal, work: (transfer: Transfer) => Promise<T>): Promise<T> => {
    const [running, database] = [primary(name), record()];
    const { bin } = await programs.postgres({ version: database.version, tools: true }, running.bin);
    const before = await incarnationOf(running);
    try {
      return await work({ database, key, home, socket: running.socket, bin, files, signal });
    } catch (cause) {
      if (before !== (await incarnationOf(running).catch(() => undefined)))
        throw new RdsError('NotPossible', 'Postgres has stopped', { cause });
      if (hasCode(cause, 'TransferFailed') && refusesWrites(running.status.disk?.level ?? 'ok'))
        throw new RdsError('TransferFailed', `${cause.reason}. The disk is full; to raise its limit: feitian rds set ${name} --disk SIZE`);
      throw cause instanceof postgres.PostgresError ? new RdsError('TransferFailed', cause.message, { cause }) : cause;
    }
  };
  return {
    async planImport({ database, source }, { signal }) {
      const { extensions, notes } = await run(database, signal, (transfer) => planImport(transfer, source));
      return { extensions, notes };
    },
    loadImport: ({ database, source }, { signal }) => run(database, signal, (transfer) => loadDump(transfer, source)),
    async publishImport({ database, oid }) {
      const { socket } = primary(database);
      const notes = await publishStaging(socket, database, oid);
      await applyRoles(socket, record(), key);
      return { notes };
    },
    discardImport: ({ database }) => dropStaging(primary(database).socket).then(() => ({})),
    planExport: async ({ database }, { signal }) => ({ notes: await run(database, signal, planExport) }),
    exportDump: ({ database, file }, { signal }) => run(database, signal, (transfer) => exportDump(transfer, file)),
  };
}

/** Changes with each restart and each crash recovery. It tells a failure that is worth a retry from a fault of the dump. */
async function incarnationOf({ socket }: RunningInstance): Promise<string | undefined> {
  const [found] = await withSql(socket, (sql) => sql`select backend_start::text from pg_stat_activity where backend_type = 'checkpointer'`);
  return found?.backend_start;
}
