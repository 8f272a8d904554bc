import { ChunkError } from '../chunk-contract.ts';

/** Returns `false` for a checksum error, and rethrows all other errors. */
export function falseIfBadChecksum(error: unknown): false {
  if (error instanceof ChunkError && error.code === 'BadChecksum') return false;
  throw error;
}
