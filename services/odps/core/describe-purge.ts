import { formatBytes, quantity } from '../../base/units.ts';
import type { PurgePlan, PurgeResult } from '../purge-contract.ts';

const LISTED_MAX = 20;

const listed = (lines: string[]): string[] =>
  lines.length > LISTED_MAX ? [...lines.slice(0, LISTED_MAX), `and ${lines.length - LISTED_MAX} more`] : lines;

function describeTable({ name, isMissing, pastVersions, deletedRows, rewrittenBytes }: PurgePlan['tables'][number]): string {
  if (isMissing) return `${name}, which was dropped, renamed or never published: any files that are left`;
  const rewrite = `; ${quantity(deletedRows, 'deleted row')} and any dropped columns, in ${formatBytes(rewrittenBytes)} of files`;
  return `table ${name}: ${quantity(pastVersions, 'past version')}${rewrittenBytes > 0 ? rewrite : ''}`;
}

/** Describes the plan or the result of a purge, for the command and the Web UI. */
export function describePurge({ isPreview, tables, paths, jobs, trials, undos, notReached }: PurgeResult): string {
  const removed = [
    ...listed(tables.map(describeTable)),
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
