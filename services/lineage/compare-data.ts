/** Compares the data of a lineage record with the present, by Fuxi's one comparison and its policy for freshness. */

import { compareRecord, type DependencyKind, keyOf, type Versions } from '../fuxi/record-contract.ts';
import type { Reason } from './contract.ts';
import { truncateReasons } from './core/freshness.ts';
import { isPath } from './core/locations.ts';
import type { FileVersion } from './storage-contract.ts';

export type DataKind = Extract<DependencyKind, 'pattern' | 'table' | 'target'>;

export const inputKindOf = (location: string): DataKind => (isPath(location) ? 'pattern' : 'table');

/** Compares the version of a whole input or output. It is undefined for one that is gone. */
export function hasChanged(kind: DataKind, recorded: string | undefined, present: string | undefined): boolean {
  const key = keyOf(kind);
  return compareRecord('freshness', { [key]: recorded }, { versions: { [key]: present } }).length > 0;
}

function versionsOf(kind: DataKind, files: readonly FileVersion[]): Versions {
  const versions: Versions = {};
  // A file without a version still counts as present.
  for (const [name, version] of files) versions[keyOf(kind, name)] = version ?? '';
  return versions;
}

/** The differences between the files or partitions that a task has read and those that it would read now. */
export function compareFiles(kind: DataKind, read: readonly FileVersion[], present: readonly FileVersion[]): Reason[] {
  const recorded = versionsOf(kind, read);
  const versions = versionsOf(kind, present);
  const changed: Reason[] = [];
  const added: Reason[] = [];
  const gone: Reason[] = [];
  for (const { id: subject } of compareRecord('freshness', recorded, { versions })) {
    const key = keyOf(kind, subject);
    if (!(key in recorded)) added.push({ kind: 'inputNew', subject });
    else if (!(key in versions)) gone.push({ kind: 'inputGone', subject });
    else changed.push({ kind: 'inputChanged', subject });
  }
  return [changed, added, gone].flatMap(truncateReasons);
}
