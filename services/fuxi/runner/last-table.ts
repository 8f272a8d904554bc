/**
 * Keeps the last small table that a runner has written, because the job's next task usually runs in the same container. The file is in Pangu too,
 * with all its replicas, so nothing depends on this copy.
 */
import type { FileStat } from '../../pangu/contract.ts';
import type { WrittenTable } from '../batch-contract.ts';

/** Longer descriptions stay out of the job's history. */
const COLUMNS_TEXT_MAX = 1_500;

export interface SmallFile {
  stat: FileStat;
  bytes: Buffer;
}

let last: SmallFile | undefined;

/** @returns what the next task's plan needs, unless that is long or only DuckDB can tell */
export async function keepTable(file: SmallFile): Promise<WrittenTable | undefined> {
  last = file;
  const { path, id, size } = file.stat;
  const reading = await (await import('../functions/read-schema.ts')).readDeclaredSchema(path, file.bytes);
  return reading && id !== undefined && JSON.stringify(reading).length <= COLUMNS_TEXT_MAX ? { id, size, reading } : undefined;
}

export const bytesOfLastTable = (path: string, id: string): Buffer | undefined =>
  last?.stat.path === path && last.stat.id === id ? last.bytes : undefined;
