/** The manifest of a load: it lists the files that a job has staged for a SQL table, until its publication commits them. */

import { isDeepStrictEqual } from 'node:util';
import { jsonHash } from '../../base/json-hash.ts';
import type { LoadProgram, StaleKeys, TableDestination, TableLoad } from '../../fuxi/tables-contract.ts';
import type { CopyState, StagedMirror } from '../copies-contract.ts';
import type { TableLayout } from '../core/load-target.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import type { StagedRelations } from '../relations-contract.ts';

/** The files of a load, ready to become part of a table. */
export interface StagedLoad
  extends Pick<
    TableDestination,
    'key' | 'append' | 'batch' | 'supersedes' | 'clearedAtMs' | 'writer' | 'replacesColumns' | 'createsSchema'
  > {
  /** The name in the catalogue. */
  table: string;
  owner: string;
  /** The id for the table, if the load creates it and its files must be found there later. */
  newId?: string;
  /** The layout for which the files were written. */
  layout: TableLayout;
  /** The layout that the table has before, if the load changes it. */
  replaces?: TableLayout;
  /** Absent if the rows show no columns. */
  program?: LoadProgram | undefined;
  /** The table takes the columns of the rows (loads/follow-program.ts). */
  follows?: true;
  /** Set with `replaces`, unless the table follows: the earlier files that have zeros in those columns, written again from this version of the table. */
  rewritten?: { version: number; remove: string[]; add: TableFile[] };
  /** Set if `files` has only the new rows of a load that replaces the table. The others are in the files with this hash, unless their key is stale. A difference has no keys, and comes with `merged`. */
  changes?: { pathsHash: string; stale?: StaleKeys };
  /** Set with `key` or `changes`: the files that had some of the keys, and those that replace them. `base` is absent if there was no table. */
  merged?: { base?: Pick<StoredTable, 'id' | 'version'> | undefined; remove: string[]; add: TableFile[] };
  /** The ids of the columns in which the load shows no type. */
  withoutValues?: number[];
  /** The partition to replace, as in `TableFile.partition`. Empty for the whole table. */
  partition: string[];
  files: TableFile[];
}

/** A JSON file in the directory of a load. It has the request too, so that the load can be repeated for another layout. */
export interface Manifest {
  request: TableLoad;
  staged: StagedLoad;
  /** For a merge: the row counts of its table or partition, and by path those of the files that it may remove. */
  rowsBefore?: number;
  candidateRows?: Record<string, number>;
  /** Those of them with a batch, or another writer. A merge must take rows over from them even if no value changes. */
  foreign?: string[];
}

/** A table or view as the job's later tasks see it. `changedBy` identifies its rows. */
export type PendingTable = StoredTable & Pick<CopyState, 'changedBy'> & { spelling?: string | null };

export interface MirrorManifest {
  mirror: StagedMirror;
  pending: PendingTable[];
}

export interface RelationsManifest {
  relations: StagedRelations;
  pending: PendingTable[];
}

/** The manifest of a task that stages several tables. */
export type SchemaManifest = MirrorManifest | RelationsManifest;

export const manifestPath = (directory: string): string => `${directory}/manifest.json`;

/** Where a manifest is while tasks write its files, so that it can't be committed without them. */
export const draftPath = (directory: string): string => `${directory}/draft.json`;

/** One load in the change of the participant `tables`. It has only its directory if the manifest is gone, as it is after the commit. */
export interface LoadChange {
  directory: string;
  staged?: StagedLoad;
  mirror?: StagedMirror;
  relations?: StagedRelations;
}

export const pathsHashOf = (paths: readonly string[]): string => jsonHash(paths.toSorted());

export const overlap = (a: TableFile['partition'], b: TableFile['partition']): boolean =>
  a.length === 0 || b.length === 0 || isDeepStrictEqual(a, b);
