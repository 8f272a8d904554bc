import { hasCode } from '../../../services/base/errors.ts';
import type { SplitsFile } from '../../../services/datasets/contract.ts';
import { isSharedDirectoryPath } from '../../../services/datasets/core/shared-path.ts';
import { taskDirectory } from '../../../services/fuxi/contract.ts';
import { nameInCopy } from '../../../services/fuxi/core/document/copy-task.ts';
import { refuse } from '../failures.ts';
import type { PlannedFile } from '../inputs/find-input.ts';
import type { FuxiServices } from '../services.ts';

/**
 * Plans a task of the operator `copy`: chooses each file's name in the directory `to`, and creates the staging directory that holds the copies until
 * they are complete. `to` is in Pangu, or in a shared directory (one that all nodes mount). Failures: InvalidJob (two files would have the same name,
 * or Pangu does not allow a name), StorageFailed.
 */
export async function planCopy(
  { pangu, sharedFiles }: Pick<FuxiServices, 'pangu' | 'sharedFiles'>,
  runId: string,
  task: string,
  to: string,
  files: readonly PlannedFile[],
): Promise<Pick<SplitsFile, 'names'>> {
  const paths = new Map<string, string>();
  for (const { path, pattern = path } of files) {
    const name = nameInCopy(pattern, path);
    const other = paths.get(name);
    if (other !== undefined)
      throw refuse('InvalidJob', `task ${task} would copy both ${other} and ${path} to ${to}/${name}; copy them to two directories`);
    if (!isSharedDirectoryPath(to) && /\p{Surrogate}/u.test(name))
      throw refuse('InvalidJob', `task ${task} can't copy ${path} to Pangu, because its name is not UTF-8; rename it`);
    paths.set(name, path);
  }
  const begun = isSharedDirectoryPath(to)
    ? sharedFiles.beginCopies(to, runId)
    : pangu.mkdir(taskDirectory(runId, task), { recursive: true });
  await begun.catch((error) => {
    throw hasCode(error, 'EINVAL', 'ENOTDIR', 'ENOENT')
      ? refuse('StorageFailed', `task ${task} can't write to ${to}: ${error.reason}`, { cause: error })
      : error;
  });
  return { names: [...paths.keys()] };
}
