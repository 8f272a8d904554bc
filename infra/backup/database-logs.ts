import { messageOf } from '../../services/base/errors.ts';
import type { Logger } from '../../services/base/log.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { DatabaseRecords, Keepers } from '../../services/rds/client.ts';

/** How long one database may delay the rest of the backup. */
const FLUSH_MS_MAX = 60_000;

/**
 * Before a backup, makes each RDS database archive its current WAL segment. A backup contains only a database's WAL archive, which would otherwise
 * lack the last minute's commits. A failing database does not stop the backup; `rds restore` reports where its archive ends.
 */
export async function flushDatabaseWal(services: { nuwa: NuwaClient; kuafu: KuafuClient; log: Logger }): Promise<void> {
  const flushes = (await new DatabaseRecords(services.nuwa).list()).map(async (database) => {
    try {
      const primary = await new Keepers(services).primary(database);
      await primary?.keeper.flushLog({ database: database.name }, { timeoutMs: FLUSH_MS_MAX });
    } catch (error) {
      services.log.warn({ database: database.name, error: messageOf(error) }, 'backup.log_not_flushed');
    }
  });
  await Promise.all(flushes);
}
