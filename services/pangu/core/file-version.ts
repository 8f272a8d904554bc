import type { FileState, InodeType } from './states.ts';

export interface Versioned {
  id: string;
  type: InodeType;
  state: FileState;
  size: number;
  epoch: number;
  digest: string | null;
}

const CREATOR_EPOCH = 1;

/**
 * Implements `FileStat.version`. Every later writer raises the epoch, so a digest needs no invalidation, which masters of an earlier version would
 * omit. The writers of a log take no lease, but they only append, which changes the size.
 */
export function fileVersion({ id, type, state, size, epoch, digest }: Versioned): string | undefined {
  if (type === 'directory' || state === 'open') return undefined;
  return digest !== null && epoch === CREATOR_EPOCH ? digest : `${id}:${epoch}:${size}`;
}
