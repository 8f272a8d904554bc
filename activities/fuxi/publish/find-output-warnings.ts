/** The activity that warns of outputs which a program may not have produced: empty ones that replace files, and files that it did not write. */

import { asWarnings, type Notes } from '../../../services/base/notes.ts';
import { findFiles, findObjects } from '../../../services/datasets/client.ts';
import { isOssPath } from '../../../services/datasets/core/object-path.ts';
import { briefly } from '../../../services/fuxi/core/job-master/warnings.ts';
import type { TaskPublication } from '../../../services/fuxi/core/plan/planned-job.ts';
import { type At, pathsOf } from '../../../services/fuxi/files-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { treeEntries } from '../inputs/tree-files.ts';
import type { FuxiServices } from '../services.ts';

interface OutputToCheck extends TaskPublication {
  isEmpty: boolean;
  at?: At | undefined;
}

/** Failures: StorageFailed, KeptOutputLost. */
export function createFindOutputWarnings({ pangu, ossFiles }: Pick<FuxiServices, 'pangu' | 'ossFiles'>) {
  async function warnOfEmpty({ task, directory, isTree, at }: OutputToCheck): Promise<string[]> {
    const old = await (isOssPath(directory) ? findObjects(ossFiles, directory) : findFiles(pangu, directory));
    if (!old.some(({ size }) => isTree || size > 0)) return [];
    const why = !isTree
      ? 'the command has printed nothing'
      : at
        ? `the program has written no files to ${briefly(pathsOf(at))}`
        : 'the program has written no files to "out" or FEITIAN_OUT; if it has a path of its own, name that with "at"';
    return [`${task}: an empty output replaces the files in ${directory}, since ${why}`];
  }

  async function warnOfUnwritten(runId: string, output: OutputToCheck): Promise<string[]> {
    const names = (await treeEntries(pangu, runId, output)).filter(({ isUnwritten }) => isUnwritten).map(({ name }) => name);
    if (names.length === 0) return [];
    return [
      `${output.task}: ${output.directory} gets files that were there before the program ran, and may be stale: ${briefly(names)}. To keep a project's old results out, list them in .feitianignore`,
    ];
  }

  return ({ runId, outputs }: { runId: string; outputs: OutputToCheck[] }): Promise<Notes> =>
    withHeartbeats(async () => {
      const warnings = await Promise.all(outputs.map((output) => (output.isEmpty ? warnOfEmpty(output) : warnOfUnwritten(runId, output))));
      return asWarnings(warnings.flat());
    });
}
