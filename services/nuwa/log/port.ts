import type { NuwaEvent } from '../contract.ts';
import type { DiskWrite, GroupConfig, RaftStored, SnapshotMetadata } from '../core/raft/types.ts';
import type { TreeState } from '../core/tree/state.ts';
import type { Birth } from './birth.ts';

/** A snapshot in memory. `mark`: its last log entry. `events`: the latest changes before it, so that watchers can continue without a gap. */
export interface LoadedSnapshot {
  mark: SnapshotMetadata;
  state: TreeState;
  events: NuwaEvent[];
}

/**
 * A Nuwa server's files: the segments of its Raft log, which also have the hard state (term and vote), and snapshots.
 *
 * A failed write to the log, or any failed sync, is final. It is then unknown what is on disk, because the kernel may discard the data and report the
 * error only once. So the storage accepts nothing more, and a restart reads what is really there. Nothing is written over the data after an error.
 */
export interface Storage {
  /** The random id of this set of files, and whether the server may vote with them. */
  readonly birth: Birth;
  readonly stored: RaftStored;
  /** Contents of the newest snapshot, or an empty tree. Can be taken only once, because the caller modifies it. */
  takeLoaded(): LoadedSnapshot;
  /** Writes everything in order and with a single sync, and resolves when it is on disk. One call at a time. A rejection is final. */
  write(writes: readonly DiskWrite[]): Promise<void>;
  /** Size of the log since the newest snapshot. */
  readonly logBytes: number;
  /** True when `logBytes` exceeds its limit, so that it is time for `makeSnapshot`. */
  readonly wantsSnapshot: boolean;
  /**
   * Makes a snapshot of all entries up to `index`, which must be applied, from the newest snapshot and the log. This runs in a separate process
   * with low priority, while writes continue. Then deletes what the snapshot replaces. If it rejects, nothing has changed.
   */
  makeSnapshot(index: number): Promise<SnapshotMetadata>;
  /** The newest snapshot on disk (index 0 if none), for peers to read. While being read, it is kept for a minute after a newer one is made. */
  newestSnapshot(): { index: number; term: number; bytes: number };
  /** Undefined if the snapshot has been deleted. */
  readSnapshot(index: number, offset: number, bytes: number): Promise<Buffer | undefined>;
  /**
   * Installs a snapshot from another server: saves it under a temporary name, checks it, and then replaces the log and the old snapshot. `read`
   * returns its pieces. With `config`, the stored snapshot names that group instead of its own.
   */
  installSnapshot(
    index: number,
    bytes: number,
    read: (offset: number, bytes: number) => Promise<Uint8Array>,
    config?: GroupConfig,
  ): Promise<LoadedSnapshot>;
  close(): Promise<void>;
}

export interface StorageOptions {
  dir: string;
  /** The initial configuration of the group, for a server without files. */
  initialConfig: GroupConfig;
  /** A log segment ends at this size, even if no snapshot was made. @default 64 MiB */
  segmentBytesMax?: number;
  /** Number of zeros that are preallocated at the end of the open segment. @default 2 MiB */
  preallocatedBytes?: number;
  /** Opens the files of an incomplete restore too. @default false: they are refused */
  restoring?: boolean;
  /** Make a snapshot when the log since the last one exceeds this size, or the size of that snapshot if it is larger. @default 32 MiB */
  logBytesMax?: number;
}
