import { hasCode } from '../../services/base/errors.ts';
import { isOssPath, parseObjectPath } from '../../services/datasets/core/object-path.ts';
import { attemptPath, partName, taskDirectory } from '../../services/fuxi/contract.ts';
import type { TaskPublication } from '../../services/fuxi/core/planned-job.ts';
import { winningAttempt } from '../../services/fuxi/core/winners.ts';
import { asJobFailure, refuse } from './failures.ts';
import type { FuxiServices } from './services.ts';

/** Timeout for publishing to OSS. Long enough for 100,000 files. */
const PUBLISH_MS_MAX = 600_000;

/**
 * The activity that makes a job's output visible, by moving the files of each instance's winning attempt to their destination: one commit for all
 * Pangu directories, and one per OSS destination. Idempotent. Failures: OutputExists, StorageFailed.
 */
export function createPublishJob({ pangu, ossFiles }: FuxiServices) {
  return async function publishJob({ runId, publications }: { runId: string; publications: TaskPublication[] }): Promise<void> {
    const destinations = publications.map(({ task, directory, overwrite, useTrash = false, winners }) => ({
      directory,
      overwrite,
      useTrash,
      files: Array.from({ length: winners.instances }, (_, instance) => ({
        from: attemptPath(taskDirectory(runId, task), instance, winningAttempt(winners, instance)),
        name: partName(instance),
      })),
    }));
    try {
      for (const { directory, overwrite, files } of destinations.filter((each) => isOssPath(each.directory))) {
        const { bucket, key } = parseObjectPath(directory);
        await ossFiles.publish({ id: `${runId} ${directory}`, bucket, prefix: `${key}/`, overwrite, files }, { timeoutMs: PUBLISH_MS_MAX });
      }
      const directories = destinations.filter((each) => !isOssPath(each.directory));
      if (directories.length > 0) await pangu.publish(runId, directories);
    } catch (error) {
      if (hasCode(error, 'EEXIST', 'ObjectExists'))
        throw refuse('OutputExists', `a destination appeared while the job ran: ${(error as Error).message}`, { cause: error });
      if (hasCode(error, 'NoSuchBucket', 'QuotaExceeded')) throw refuse('StorageFailed', `publishing: ${error.reason}`, { cause: error });
      throw asJobFailure(error, 'publishing');
    }
  };
}
