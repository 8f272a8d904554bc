import { formatBytes, quantity } from '../../base/units.ts';
import type { PurgeResult } from '../purge-contract.ts';

const LISTED_MAX = 20;

const listed = (lines: string[]): string[] =>
  lines.length > LISTED_MAX ? [...lines.slice(0, LISTED_MAX), `and ${lines.length - LISTED_MAX} more`] : lines;

/** Describes the plan or the result of a purge, for the command and the Web UI. */
export function describePurge({ isPreview, tables, paths, jobs, trials, undos, notReached }: PurgeResult): string {
  const removed = [
    ...listed(
      tables.map(({ name, pastVersions, deletedRows, rewrittenBytes }) => {
        const rewrite =
          rewrittenBytes > 0
            ? `; ${quantity(deletedRows, 'deleted row')} and any dropped columns, in ${formatBytes(rewrittenBytes)} of files`
            : '';
        const versions = pastVersions > 0 ? quantity(pastVersions, 'past version') : 'no past version, but any files that are left over';
        return `table ${name}: ${versions}${rewrite}`;
      }),
    ),
    ...listed(paths.map((path) => `${path}: its replaced files`)),
    ...listed(
      jobs.map(({ job }) => `job ${job}: its kept outputs, failed runs and examples of failed checks, so its next run skips nothing`),
    ),
    ...(trials > 0 ? [quantity(trials, 'trial')] : []),
    ...(undos > 0 ? [`the undo of ${quantity(undos, 'run')}`] : []),
  ];
  const indented = (lines: string[]): string[] => lines.map((line) => `  ${line}`);
  return [
    `${isPreview ? 'A purge removes' : 'Removed'} for good:`,
    ...indented(removed),
    'It does not reach:',
    ...indented(notReached),
  ].join('\n');
}
