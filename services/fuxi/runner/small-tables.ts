/**
 * Keeps the last small tables that a runner has written, because the job's next tasks usually run in the same container. The files are in Pangu
 * too, with all their replicas, so nothing depends on these copies.
 */
import type { FileStat } from '../../pangu/contract.ts';
import type { WrittenTable } from '../batch-contract.ts';

/** Longer descriptions stay out of the job's history. */
const COLUMNS_TEXT_MAX = 1_500;

export interface SmallFile {
  stat: FileStat;
  bytes: Buffer;
}

const KEPT_BYTES_MAX = 4 << 20;

/** The newest comes first, and is always kept. */
let kept: SmallFile[] = [];

/** @returns what the next task's plan needs, unless that is long or only DuckDB can tell */
export async function keepTable(file: SmallFile): Promise<WrittenTable | undefined> {
  let bytes = 0;
  kept = [file, ...kept.filter((each) => (bytes += each.bytes.buffer.byteLength) <= KEPT_BYTES_MAX)];
  const { path, id, size, version } = file.stat;
  const reading = await (await import('../functions/read-schema.ts')).readDeclaredSchema(path, file.bytes);
  return reading && id !== undefined && JSON.stringify(reading).length <= COLUMNS_TEXT_MAX ? { id, size, reading, version } : undefined;
}

export const bytesOfSmallTable = (path: string, id: string): Buffer | undefined =>
  kept.find(({ stat }) => stat.path === path && stat.id === id)?.bytes;
