import { type CloneOptions, type FileStat, PanguError, type PanguFile } from '../contract.ts';
import type { ClientContext } from './context.ts';
import { MASTER_TIMEOUT_MS } from './masters.ts';
import { RandomFile } from './random-file.ts';

/** Extra timeout per chunk, because a clone costs each server a few syncs per chunk. The maximum is for large files that are mostly holes. */
const MS_PER_CHUNK = 20;
const TIMEOUT_MS_MAX = 10 * 60_000;

/** Clones a random-access file, copy-on-write (see master/ops/random-clone.ts). `from` is a closed file's path, or a writer's handle. */
export async function clone(
  { masters }: ClientContext,
  from: string | PanguFile,
  to: string,
  { parents = false }: CloneOptions = {},
): Promise<Omit<FileStat, 'path'>> {
  const prepare = (source: { file: string; epoch?: number }, chunks: number): Promise<{ clone: string }> =>
    masters.randomClonePrepare(
      { ...source, to, parents },
      { timeoutMs: Math.min(TIMEOUT_MS_MAX, MASTER_TIMEOUT_MS + chunks * MS_PER_CHUNK) },
    );
  let prepared: { clone: string };
  if (typeof from === 'string') {
    const { id, type, size, chunkBytes } = await masters.stat({ path: from });
    if (type === 'directory') throw new PanguError('EISDIR', `${from} is a directory`);
    if (id === undefined) throw new PanguError('EIO', 'the masters have a version without clones; finish the upgrade first');
    prepared = await prepare({ file: id }, Math.ceil(size / chunkBytes));
  } else {
    if (!(from instanceof RandomFile))
      throw new PanguError('EBADF', `${from.path} is not open for writing as a random file; clone its path`);
    prepared = await from.whilePaused((chunks) => prepare({ file: from.file, epoch: from.epoch() }, chunks));
  }
  return masters.randomClonePublish({ ...prepared, to, parents });
}
