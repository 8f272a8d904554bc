/** Releases before 0.3 did not observe which files a task reads. They guessed them from the texts, and recorded a hash for each. */

import { dependsOnReads, FILES, HOUR } from '../../../services/fuxi/core/record/compare.ts';
import type { Dependency, Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { filterVersions, keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { VARIABLES } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { SOURCE_FILE } from '../../../services/fuxi/core/reuse/used-files.ts';
import { hashOf } from '../hash.ts';
import { fileHashOf } from '../reuse/program-files.ts';
import type { TaskPrograms } from './observe-program.ts';

/** They had one hash for all files of a task that has more than 50. */
const ALL_FILES = keyOf('programFile');

/**
 * The present in the form of a record. It stays as it is for a record of a later release.
 * @returns also the source files that the task may have read, although the record lacks them
 */
export function comparableWith(recorded: Versions, present: TaskPrograms): TaskPrograms & { unrecorded: Dependency[] } {
  if (FILES in recorded || !(FILES in present.versions)) return { ...present, unrecorded: [] };
  const hashes = present.files.all.map((file) => [file.path, fileHashOf(file)] as const);
  const versions = filterVersions(present.versions, (dependency) => !dependsOnReads(dependency));
  // The hour was a part of the variables, for the programs that mention it.
  const withHour = present.versions[HOUR];
  if (withHour !== undefined && recorded[VARIABLES] === withHour) versions[VARIABLES] = withHour;
  for (const [path, hash] of hashes) versions[keyOf('programFile', path)] = hash;
  versions[ALL_FILES] = hashOf(hashes);

  const mayBeRead = ALL_FILES in recorded ? [] : hashes.map(([path]) => path).filter((path) => SOURCE_FILE.test(path));
  const unrecorded = mayBeRead.filter((path) => !(keyOf('programFile', path) in recorded));
  return { files: present.files, versions, unrecorded: unrecorded.map((id) => ({ kind: 'programFile', id })) };
}
