/**
 * The kinds of entries in Pangu's ledger, a table that logs each loss and recovery of redundancy (`feitian fs ledger`). An entry is written in the
 * same transaction as the change that it describes, so the ledger always agrees with the other tables, even after a power failure.
 */
export const LEDGER_KINDS = [
  'nodeDead', // a server was down for so long that its replicas are created again elsewhere; bytes: their total size
  'nodeBack', // a dead server is back
  'replicaMissed', // a writer continued without this replica
  'chunkShort', // the chunk is under-replicated, and no server has enough space; ends with replicaMade
  'replicaLost', // the replica's file is gone from its disk
  'replicaBad', // the replica fails its checksums, or is stale
  'replicaKept', // a replica that a writer had dropped is used again, because the others are damaged or too few
  'replicaMade', // a missing replica was created; bytes: its size
  'replicaMoved', // a replica was moved to another node; bytes: its size
  'replicaOver', // a surplus replica was removed
  'replicaLeft', // a replica was removed from a draining node, because the others are enough
  'fileOrphaned', // a chunk file without a row in the database was moved to quarantine
  'chunkUnavailable', // all replicas are on dead servers
  'chunkDamaged', // every replica was found damaged: the chunk cannot be read
  'chunkAvailable', // a valid replica is accessible again
] as const;
export type LedgerKind = (typeof LEDGER_KINDS)[number];

export interface NewLedgerEntry {
  kind: LedgerKind;
  chunk?: string;
  node?: string;
  bytes?: number;
  /** A human-readable description. */
  cause?: string;
}

export const LEDGER_KEEP_MS_DEFAULT = 30 * 24 * 3600_000;
