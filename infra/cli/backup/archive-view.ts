/** Reads and formats the state of the WAL archive, for `feitian status` and `archive start`. `readArchive` returns undefined if there is none. */
import type { ArchiveStatus } from '../../../services/archive/contract.ts';
import { describeRanges } from '../../../services/archive/spans.ts';
import { readArchiveSettings } from '../../postgres/archive/settings.ts';
import { readArchiveStatus } from '../../postgres/archive/status.ts';
import { colors as pc } from '../../terminal/colors.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';

export interface ArchiveView extends Partial<ArchiveStatus> {
  directory: string;
}

export async function readArchive(clusterDir: string): Promise<ArchiveView | undefined> {
  const settings = readArchiveSettings(clusterDir);
  return settings && { directory: settings.directory, ...(await readArchiveStatus(clusterDir)) };
}

/** One line with the restorable time ranges (`moments`), and the archiver's problem if it has one (`isBase`: only base backups fail). */
export function describeArchive({ directory, moments = [], problem, waitingBytes = 0 }: ArchiveView): string {
  const restorable = moments.length > 0 ? `can restore ${describeRanges(moments)}` : 'can restore nothing yet';
  if (!problem) return `${directory} ${restorable}`;
  const waiting = waitingBytes > 0 ? `; ${formatBytes(waitingBytes)} of log are waiting on the disk of Postgres` : '';
  const what = problem.isBase ? 'has had no new base backup since' : 'has not been written since';
  return `${directory} ${pc.red(`${what} ${formatTime(problem.sinceMs)}: ${problem.message}${waiting}`)}; ${restorable}`;
}
