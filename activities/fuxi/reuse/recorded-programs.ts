/** Compares the hashes of a task that a run has recorded with the present ones, also if a release before 0.3 has recorded them. */
import type { Fingerprints } from '../../../services/fuxi/core/plan/planned-job.ts';
import { changedNames } from '../../../services/fuxi/core/reuse/skipping.ts';
import { HOUR, VARIABLES } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { SOURCE_FILE } from '../../../services/fuxi/core/reuse/used-files.ts';
import { hashOf } from '../hash.ts';
import { fileHashOf } from './program-files.ts';
import { changesSince, FILES, type TaskPrograms, withoutFiles } from './program-hashes.ts';

/** Earlier releases had one hash for a task with more than 50 files. */
const ALL_FILES = 'a program file';

export interface ProgramChanges {
  changed: string[];
  /** Source files that the task may have read, although the record lacks them. Earlier releases guessed a task's files from their texts. */
  unrecorded: string[];
}

export function compareRecorded(recorded: Fingerprints, present: TaskPrograms): ProgramChanges {
  const { hashes, files } = present;
  if (FILES in recorded || !(FILES in hashes)) return { changed: changesSince(recorded, present), unrecorded: [] };
  const all = files.all.map((file) => [file.path, fileHashOf(file)] as const);
  const isWhole = ALL_FILES in recorded;
  const comparable = {
    ...withoutFiles(hashes),
    // The hour was a part of the variables, for the programs that mention it.
    ...(HOUR in hashes && recorded[VARIABLES] === hashes[HOUR] && { [VARIABLES]: hashes[HOUR]! }),
    ...(isWhole ? { [ALL_FILES]: hashOf(all) } : Object.fromEntries(all.filter(([path]) => Object.hasOwn(recorded, path)))),
  };
  const unrecorded = all.map(([path]) => path).filter((path) => !isWhole && SOURCE_FILE.test(path) && !Object.hasOwn(recorded, path));
  return { changed: changedNames(recorded, comparable), unrecorded };
}
