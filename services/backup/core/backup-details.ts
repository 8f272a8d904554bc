import { codeBlock, codeSpan } from '../../base/code-block.ts';
import { alignColumns } from '../../base/columns.ts';
import { formatBytes, quantity } from '../../base/units.ts';
import type { BackupProgress } from '../contract.ts';

/** Formats a backup's progress as Markdown, which Temporal's Web UI shows as the workflow's current details. `set` is the backup's id. */
export function backupDetails(progress: BackupProgress, to: string): string {
  const { phase, set, message, chunksLeft } = progress;
  const lines = [`**Backup of the cluster**: ${phase}`, '', `Set \`${set}\` in ${codeSpan(to)}`, ''];
  if (message) lines.push(...codeBlock(message), '');
  // As a table, the parts are too wide for the panel.
  for (const [part, { bytes, summary }] of Object.entries(progress.parts))
    lines.push(`- **${part}**, ${formatBytes(bytes)}: ${codeSpan(summary)}`);
  if (chunksLeft > 0) lines.push('', `${quantity(chunksLeft, 'chunk')} left`);
  return lines.join('\n');
}

export function partTable({ parts }: Pick<BackupProgress, 'parts'>): string[] {
  const rows = Object.entries(parts).map(([part, { bytes, summary }]) => [part, summary, formatBytes(bytes)]);
  return alignColumns([['part', 'what', 'written'], ...rows], { left: 2 });
}
