import { readManifest } from '../../services/archive/client.ts';
import { BackupError } from '../../services/backup/client.ts';
import { messageOf } from '../../services/base/errors.ts';
import { backupStoreOf, DatabaseRecords, findSpan, Keepers } from '../../services/rds/client.ts';
import { type Database, RdsError } from '../../services/rds/contract.ts';
import { type Draft, pointInTimeOf, restoredDraft, sourceOf } from '../../services/rds/core/new-database.ts';
import type { Restore } from '../../services/rds/work-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { RdsServices } from './services.ts';

const FLUSH_MS_MAX = 5 * 60_000;

/** Plans a point-in-time restore: the new database's record, and a `note` on its contents. Failures: UnknownDatabase, NoMoment, BackupFailed. */
export function createPlanRestore(services: RdsServices) {
  return function planRestore(restore: Restore): Promise<{ draft: Draft; note: string }> {
    return withHeartbeats(async () => {
      const records = new DatabaseRecords(services.nuwa);
      const pointInTime = pointInTimeOf(restore.to);
      const source = sourceOf([...(await records.removed()), ...(await records.list())], restore.from, pointInTime);
      const flushProblem = source.removedAtMs === undefined ? await archiveNewestWal(services, source) : undefined;
      const store = backupStoreOf(source, services.pangu);
      try {
        const span = await findSpan(store, pointInTime);
        const { postgres } = await readManifest(store, span);
        const reached = new Date(pointInTime === 'latest' ? span.toMs : pointInTime).toISOString();
        const unflushedNote =
          pointInTime === 'latest' && flushProblem
            ? `. Its backups end there, and lack what was committed later, because ${flushProblem}`
            : '';
        const gapNote =
          pointInTime === 'latest' && span.missing
            ? `. Later changes can't be restored, because the log file ${span.missing} is missing`
            : '';
        return {
          draft: restoredDraft(restore, source, Number.parseInt(postgres, 10)),
          note: `${source.name} as it was at ${reached}${unflushedNote}${gapNote}`,
        };
      } catch (cause) {
        throw cause instanceof BackupError ? new RdsError('BackupFailed', cause.reason, { cause }) : cause;
      }
    });
  };
}

/** Makes the source archive its newest WAL, so that the last seconds can be restored too. @returns why that failed, if it did */
async function archiveNewestWal(services: RdsServices, source: Database): Promise<string | undefined> {
  const primary = await new Keepers(services).primary(source);
  if (!primary) return 'it has no primary';
  return await primary.keeper.flushLog({ database: source.name }, { timeoutMs: FLUSH_MS_MAX }).then(
    () => undefined,
    (error) => `its newest log could not be archived: ${messageOf(error)}`,
  );
}
