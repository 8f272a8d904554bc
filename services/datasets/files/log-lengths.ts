import type { FileStat, PanguClient } from '../../pangu/contract.ts';

/** Gives each Pangu log among the files its whole length. The size from `stat` lacks the records in its last chunk, which only a reader sees. */
export async function withLogLengths(pangu: Pick<PanguClient, 'open'>, files: readonly FileStat[]): Promise<FileStat[]> {
  const measured: FileStat[] = [];
  for (const file of files) measured.push(file.kind === 'log' ? await (await pangu.open(file.path, 'r')).close() : file);
  return measured;
}
