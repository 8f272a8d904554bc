import type { ServiceHandlers } from '../../../kuafu/contract.ts';
import type { tuboService } from '../../contract.ts';
import { type AttemptTable, logFile } from '../attempt-table.ts';
import type { LogAccess } from '../log-access.ts';
import { logBytes } from '../read-log.ts';

/** Tubo's method `attempts`: lists the attempts of one job's run on this node, or all running ones, with the sizes of their logs. */
export function createAttempts(
  table: AttemptTable,
  logsDirectory: string,
  mayRead: LogAccess,
): ServiceHandlers<typeof tuboService>['attempts'] {
  return async ({ runId, task }, { caller }) => {
    const rows = mayRead(caller, runId) ? table.list(runId).filter((row) => task === undefined || row.task === task) : [];
    const attempts = await Promise.all(
      rows.map(async ({ owner: _, ...row }) => ({ ...row, logBytes: await logBytes(logFile(logsDirectory, row)) })),
    );
    return { attempts };
  };
}
