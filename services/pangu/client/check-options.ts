/** Checks the client's arguments before a master is called, so that users get a clear error. All errors are EINVAL. */
import { BLOCK_BYTES, type FileKind, PanguError, REPLICAS_DEFAULT, type WriteOptions } from '../contract.ts';
import { CHUNK_BYTES_MAX, REPLICAS_MAX } from '../contract-fields.ts';

export function checkChunkBytes(chunkBytes: number): void {
  if (!Number.isInteger(chunkBytes) || chunkBytes < BLOCK_BYTES || chunkBytes > CHUNK_BYTES_MAX || chunkBytes % BLOCK_BYTES !== 0)
    throw new PanguError('EINVAL', `chunkBytes must be a multiple of ${BLOCK_BYTES} up to ${CHUNK_BYTES_MAX}, not ${chunkBytes}`);
}

export function checkBytes(bytes: Uint8Array): void {
  if (!(bytes instanceof Uint8Array))
    throw new PanguError('EINVAL', `the data must be a Buffer or Uint8Array, not ${bytes === null ? 'null' : typeof bytes}`);
}

export function checkReplicas(replicas: number): void {
  if (!Number.isInteger(replicas) || replicas < 1 || replicas > REPLICAS_MAX)
    throw new PanguError('EINVAL', `replicas must be a number from 1 to ${REPLICAS_MAX}, not ${replicas}`);
}

export function checkNewFile({ chunkBytes, replicas = REPLICAS_DEFAULT, minReplicas = 1, parents = false }: WriteOptions) {
  if (chunkBytes !== undefined) checkChunkBytes(chunkBytes);
  checkReplicas(replicas);
  if (!Number.isInteger(minReplicas) || minReplicas < 1 || minReplicas > replicas)
    throw new PanguError('EINVAL', `minReplicas must be a number from 1 to replicas (${replicas}), not ${minReplicas}`);
  return { chunkBytes, replicas, minReplicas, parents };
}

const KINDS_BY_MODE: Record<string, readonly FileKind[]> = { w: ['append', 'random'], wx: ['append', 'random'], a: ['append'] };

export function checkOpenMode(mode: string, kind: FileKind = 'append'): void {
  if (mode === 'r' || mode === 'r+') return;
  const kinds = Object.hasOwn(KINDS_BY_MODE, mode) ? KINDS_BY_MODE[mode]! : undefined;
  if (!kinds) throw new PanguError('EINVAL', `unknown mode to open a file: ${mode}`);
  if (!kinds.includes(kind))
    throw new PanguError('EINVAL', `mode ${mode} cannot create a file of kind ${kind}${kind === 'log' ? ': use openLog' : ''}`);
}
