/** Formats the progress of a backup, and the list of backups. `set` is a backup's id; its `parts` are the database, the files and so on. */
import type { BackupProgress } from '../../../services/backup/contract.ts';
import { partTable } from '../../../services/backup/core/backup-details.ts';
import { filesOf, isLeftOut, type Manifest } from '../../../services/backup/core/manifest.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatMs, formatTime, quantity, rateLines } from '../../terminal/units.ts';

export function backupLine({ phase, parts, chunksLeft, message }: BackupProgress): string {
  const saved = Object.entries(parts).map(([part, { bytes }]) => `${part} ${formatBytes(bytes)}`);
  const left = chunksLeft > 0 ? `, ${quantity(chunksLeft, 'chunk')} left` : '';
  return `${phase}: ${saved.join(', ') || 'starting'}${left}${message ? ` (${message})` : ''}`;
}

export function describeBackup(progress: BackupProgress): string {
  const { phase, set, message, bytesPerSecond, startedAtMs, finishedAtMs = Date.now() } = progress;
  return [
    ...partTable(progress),
    `backup ${set} ${phase}${message ? `: ${message}` : ''}, ${formatMs(finishedAtMs - startedAtMs)}`,
    ...rateLines(bytesPerSecond),
  ].join('\n');
}

const COLUMNS = ['backup', 'ended', right('took'), right('own bytes'), right('chunks'), 'state'] as const;

/** @param backups sorted oldest first */
export function backupsTable(backups: readonly (Manifest | { set: string; unfinished: true })[]): string {
  const rows = backups.map((manifest) => {
    const { set } = manifest;
    if ('unfinished' in manifest) return [set, '', '', '', '', 'running or interrupted'];
    const { files } = manifest.parts;
    const endedAtMs = Date.parse(manifest.endedAt);
    const tookMs = endedAtMs - Date.parse(manifest.begunAt);
    return [set, formatTime(endedAtMs), formatMs(tookMs), formatBytes(ownBytes(manifest)), chunksOf(manifest), stateOf(files)];
  });
  return renderTable(COLUMNS, rows);
}

/** The bytes that only this backup uses: all but the file chunks, which backups share. */
export const ownBytes = (manifest: Manifest): number => filesOf(manifest).reduce((sum, { bytes }) => sum + bytes, 0);

const chunksOf = ({ parts: { files } }: Manifest): string =>
  isLeftOut(files) ? '' : `${formatCount(files.chunks)} (${formatBytes(files.bytes)})`;

function stateOf(files: Manifest['parts']['files']): string {
  if (isLeftOut(files)) return 'good, without files';
  return files.missing === 0 ? 'good' : `${quantity(files.missing, 'chunk')} missing`;
}
