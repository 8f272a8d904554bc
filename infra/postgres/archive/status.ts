/** The status file of the WAL archiver process, which `feitian status` and `feitian archive` read. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type ArchiveStatus, archiveStatusSchema } from '../../../services/archive/contract.ts';
import { writePrivateFile } from '../../directory/private-file.ts';

export const archiveStatusFile = (clusterDir: string): string => join(clusterDir, 'archive-status.json');

export function writeArchiveStatus(clusterDir: string, status: ArchiveStatus): void {
  writePrivateFile(archiveStatusFile(clusterDir), `${JSON.stringify(status)}\n`);
}

/** `undefined` before the archiver has written its first status. */
export async function readArchiveStatus(clusterDir: string): Promise<ArchiveStatus | undefined> {
  const text = await readFile(archiveStatusFile(clusterDir), 'utf8').catch(() => undefined);
  return text === undefined ? undefined : archiveStatusSchema.parse(JSON.parse(text));
}
