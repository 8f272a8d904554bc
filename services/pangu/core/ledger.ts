/**
 * Entries of the ledger: each loss and recovery of redundancy, in order. An entry is written in the same transaction as the change that it
 * describes, so the ledger always agrees with the tables, even after a power failure.
 */
export const LEDGER_KINDS = [
  'nodeDead', // a server was down for so long that its replicas are created again elsewhere; bytes: their total size
  'nodeBack', // a dead server is back
  'replicaMissed', // a writer continued without it
  'chunkShort', // it has too few replicas, and no server has enough space; ends with replicaMade
  'replicaLost', // its file is no longer on its disk
  'replicaBad', // its bytes do not match their checksums, or it is stale
  'replicaKept', // one that a writer had dropped is used again, because the others are damaged or too few
  'replicaMade', // a missing one was copied; bytes: its size
  'replicaMoved', // it was moved to another node; bytes: its size
  'replicaOver', // one too many was removed
  'replicaLeft', // removed from a draining node, because the others are enough
  'fileOrphaned', // a chunk file that is in no row was moved to quarantine
  'chunkUnavailable', // no replica is on a server that is not dead
  'chunkDamaged', // each of its replicas was found damaged: it cannot be read
  'chunkAvailable', // a valid replica is accessible again
] as const;
export type LedgerKind = (typeof LEDGER_KINDS)[number];

export interface LedgerNote {
  kind: LedgerKind;
  chunk?: string;
  node?: string;
  bytes?: number;
  /** A description for people. */
  cause?: string;
}

export const LEDGER_KEEP_MS_DEFAULT = 30 * 24 * 3600_000;
