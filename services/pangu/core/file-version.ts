import type { FileKind, FileState, InodeType } from './states.ts';

export interface Versioned {
  id: string;
  type: InodeType;
  kind: FileKind;
  state: FileState;
  size: number;
  epoch: number;
  digest: string | null;
}

export const CREATOR_EPOCH = 1;

/**
 * Implements `FileStat.version`. Every later writer raises the epoch, so a digest needs no invalidation, which masters of an earlier version would
 * omit. A log has no version, because it grows without telling a master.
 */
export function fileVersion({ id, type, kind, state, size, epoch, digest }: Versioned): string | undefined {
  if (type === 'directory' || kind === 'log' || state === 'open') return undefined;
  return digest !== null && epoch === CREATOR_EPOCH ? digest : `${id}:${epoch}:${size}`;
}
