/** For `job submit`: finds the files beside a job document that the nodes need to install its libraries. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../../services/base/errors.ts';
import type { FoundEntry } from '../../../services/dayu/package/walk.ts';
import type { Language } from '../../../services/libraries/contract.ts';
import { planInstalls } from '../../../services/libraries/core/plan-installs.ts';
import { openProject } from '../../../services/libraries/project-reader.ts';
import { UsageError } from '../../terminal/action.ts';

export interface LibraryFiles {
  /** Sorted by path. They are sent unchanged, because the nodes decode them. */
  files: FoundEntry[];
  /** The languages that have something to install. */
  languages: Language[];
}

/** @throws UsageError if the files can't be installed on a node */
export function findLibraryFiles(directory: string): LibraryFiles {
  try {
    const plans = planInstalls(openProject(directory, { isConfined: false }), { files: true });
    const paths = [...new Set(plans.flatMap(({ files }) => files))].sort();
    return { files: paths.map((path) => entryOf(directory, path)), languages: plans.map(({ language }) => language) };
  } catch (error) {
    throw hasCode(error, 'InstallFailed') ? new UsageError(error.reason) : error;
  }
}

function entryOf(directory: string, path: string): FoundEntry {
  const { size, mode } = statSync(join(directory, path));
  return { path, kind: 'file', bytes: size, executable: (mode & 0o100) !== 0 };
}
