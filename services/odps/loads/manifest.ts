/** A manifest is a JSON file in a job's directory. It lists the changes that a task has staged, until the job's publication commits them. */

import { jsonHash } from '../../base/json-hash.ts';
import type { StaleKeys, TableLoad } from '../../fuxi/tables-contract.ts';
import type { LoadChange } from '../core/load-change.ts';
import type { TableChange } from '../core/table-change.ts';

export interface Manifest {
  changes: TableChange[];
  load?: LoadSource;
}

export interface LoadManifest extends Manifest {
  changes: [LoadChange];
  load: LoadSource;
}

/** What the further steps of a load need, and its repetition for another layout. The commit does not get it. */
export interface LoadSource {
  request: TableLoad;
  /** Set if the load has only the new rows of a keyed task. The others are in the files with this hash, unless their key is stale. */
  keyed?: { pathsHash: string; stale: StaleKeys } | undefined;
}

export const isLoadManifest = (manifest: Manifest | undefined): manifest is LoadManifest => manifest?.load !== undefined;

export const manifestPath = (directory: string): string => `${directory}/manifest.json`;

/** Where a manifest is while tasks write its files, so that it can't be committed without them. */
export const draftPath = (directory: string): string => `${directory}/draft.json`;

/** One manifest in the change of the participant `tables`. It has only its directory if it is gone, as it is after the commit. */
export interface ManifestToCommit {
  directory: string;
  changes?: TableChange[] | undefined;
}

export const pathsHashOf = (paths: readonly string[]): string => jsonHash(paths.toSorted());
