/**
 * Services that keep their metadata in Pangu's database can take part in the transaction of a `publish`. So a job's directories, objects and tables
 * appear together. A master gets its participants from `infra`, and knows nothing of what they change.
 */

import type { Database, Queryable } from '../base/database.ts';
import type { FileStat } from './contract.ts';

export interface FileMove {
  from: string;
  to: string;
}

export type MovedFile = Pick<FileStat, 'size' | 'version'>;

export interface PublishTransaction {
  tx: Queryable;
  /** Moves closed files, and creates missing directories. A file that is already at its destination stays there. Errors: ENOENT, EEXIST. */
  moveFiles(moves: readonly FileMove[]): Promise<MovedFile[]>;
}

/** The transaction before anything is changed. */
export interface PreparingTransaction {
  tx: Queryable;
  /** Waits for all other publications that have called this. Call it before taking any other lock. */
  serialize(): Promise<void>;
  /** Keeps other writers out of a directory that is about to be replaced. Afterwards they write to the new one. */
  fenceDirectory(path: string): Promise<void>;
}

/**
 * Applies one service's change, a JSON value. It may run several times, so it must have no effect outside the transaction. To refuse the whole
 * publication, it throws a FeitianError, which the caller gets as EINVAL, with the original code in `details.participantCode`.
 */
export interface Participant<Change = never, Prepared = unknown> {
  /** Runs while the outputs still have their old content. */
  prepare?(transaction: PreparingTransaction, change: Change): Promise<Prepared>;
  commit(transaction: PublishTransaction, change: Change, prepared: Prepared): Promise<void>;
  /** Each master calls this every few seconds, so that the participant can release what it keeps. `freeBytes` is without replicas. */
  maintain?(db: Database, freeBytes: number): Promise<void>;
}

/** They run in the order in which they are listed. */
export type Participants = Readonly<Record<string, Participant>>;

export interface Space {
  bytes: number;
  files: number;
}

/** `changed`: something else has written there since. `gone`: what was replaced has been deleted. */
export type Restored = 'restored' | 'changed' | 'gone';

/** One kind of data whose publication can be undone. `Saved` is JSON. All methods need a serialised transaction. */
export interface Reversible<Target, Before = unknown, Saved = unknown> {
  /** Runs while the target still has its old content. */
  inspect(tx: Queryable, target: Target): Promise<Before>;
  /** Runs when it has the new one, and keeps the old one from being deleted. */
  keep(tx: Queryable, target: Target, before: Before): Promise<Space & { saved: Saved }>;
  /** Unless the target is `restored`, the transaction must be rolled back. */
  restore(tx: Queryable, target: Target, saved: Saved): Promise<Restored>;
  release(tx: Queryable, saved: Saved): Promise<void>;
}

/** The directories that publications have replaced. They are among the kept outputs of jobs, so an earlier release removes them too. */
export const REPLACED_DIRECTORY = '/.fuxi/kept/.replaced';
