import { hasCode, ignoreCodes } from '../../../services/base/errors.ts';
import { isTreeVersion } from '../../../services/base/part-names.ts';
import { isOssPath, parseObjectPath } from '../../../services/datasets/core/object-path.ts';
import { type Job, publishedOutput, type Task } from '../../../services/fuxi/core/document/job.ts';
import { holdsInput } from '../../../services/fuxi/core/plan/holds-input.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { refuse } from '../failures.ts';
import { assertHoldsOnlyParts } from '../publish/publish-job.ts';
import type { FuxiServices } from '../services.ts';

/** Part of planning a job: checks that a task may write its directory or prefix. Failures: OutputExists, InvalidJob, StorageFailed. */
export async function assertDestinationIsFree({ pangu, ossFiles }: FuxiServices, job: Job, task: Task): Promise<void> {
  const published = publishedOutput(task);
  if (!published) return;
  const { directory, overwrite, ending } = published;
  // Overwritten objects can't be recovered, because OSS has no trash.
  if (overwrite && isOssPath(directory) && holdsInput(job, directory))
    throw refuse(
      'InvalidJob',
      `${directory} can have input of this job, and replacing it would delete that for good; choose another destination`,
    );
  if (overwrite === 'parts' && published.isTree) return assertHoldsOnlyTrees(pangu, directory);
  if (overwrite === 'parts') return assertHoldsOnlyParts({ pangu, ossFiles }, directory, ending);
  if (isOssPath(directory)) {
    const { bucket, key } = parseObjectPath(directory);
    const { objects } = await ossFiles.list({ bucket, prefix: `${key}/` }).catch((error) => {
      if (!hasCode(error, 'NoSuchBucket')) throw error;
      throw refuse('StorageFailed', `${directory} is in no bucket; make it with: feitian oss mb ${bucket}`, { cause: error });
    });
    if (overwrite || objects.length === 0) return;
    throw refuse('OutputExists', `${directory} already has objects; remove them, or set "overwrite": true next to its filePattern`);
  }
  if (overwrite) return;
  if (!(await pangu.stat(directory).catch(ignoreCodes('ENOENT')))) return;
  throw refuse('OutputExists', `${directory} already exists; remove it, or set "overwrite": true next to its filePattern`);
}

/** Only the first files are checked here. Publishing checks all. */
const CHECKED_FILES_MAX = 1_000;

async function assertHoldsOnlyTrees(pangu: PanguClient, directory: string): Promise<void> {
  const top = await pangu.stat(directory).catch(ignoreCodes('ENOENT'));
  const entries = top ? [top] : [];
  for (const { path, type, version } of entries) {
    if (type === 'file' && (path === top!.path || !isTreeVersion(version)))
      throw refuse('OutputExists', `${path} is not the output of a job, and would be removed; move it, or set "overwrite": true`);
    if (type === 'directory' && entries.length < CHECKED_FILES_MAX)
      for await (const entry of pangu.readdir(path)) if (entries.push(entry) >= CHECKED_FILES_MAX) break;
  }
}
