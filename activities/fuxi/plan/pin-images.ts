import { hasCode } from '../../../services/base/errors.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { isInRegistry } from '../../../services/fuxi/core/images/reference.ts';
import { ImageError, JOB_CODE_OF_IMAGE_CODE } from '../../../services/fuxi/images-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import type { AdmittedJob } from '../admit/admit-job.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

/** The node waits for a registry that is down or limits its rate. */
const RESOLVE_MS = 180_000;

/**
 * Part of planning a job: resolves each name of an image once, so that all its tasks and attempts run the same image.
 * Failures: ProgramNotFound, ConnectionFailed, SecretNotFound, InvalidJob.
 */
export async function pinImages(services: FuxiServices, admitted: AdmittedJob): Promise<AdmittedJob> {
  const { job, declared } = admitted;
  // A promotion has published already, and runs only the tasks with `when`.
  const tasks = Object.values(job.tasks).filter(({ image, when }) => isInRegistry(image) && (when || !job.promotes));
  const digests = new Map<string | undefined, string>();
  const links = { ...admitted.links };
  for (const task of tasks) {
    if (!digests.has(task.image)) digests.set(task.image, await withHeartbeats(() => resolve(services, job, task)));
    links[task.name] = { tables: {}, ...links[task.name], imageDigest: digests.get(task.image)! };
  }
  const pin = (each: Job): Job => {
    const pinned = tasks.map(({ name, image }) => [name, { ...each.tasks[name], imageDigest: digests.get(image) }]);
    return { ...each, tasks: { ...each.tasks, ...Object.fromEntries(pinned) } };
  };
  return { ...admitted, links, job: pin(job), declared: pin(declared) };
}

/** Other errors, such as an unreachable node, are thrown unchanged, so Temporal retries. */
async function resolve({ images }: FuxiServices, { quotaGroup }: Job, { name, image, imageLogin }: Task): Promise<string> {
  try {
    return (await images.resolve({ group: quotaGroup, image: image!, login: imageLogin }, { timeoutMs: RESOLVE_MS })).digest;
  } catch (error) {
    const prefix = `task ${name} can't get the image ${image}`;
    if (error instanceof ImageError) throw refuse(JOB_CODE_OF_IMAGE_CODE[error.code], `${prefix}: ${error.reason}`);
    throw hasCode(error, 'Unimplemented') ? refuse('InvalidJob', `${prefix}: that needs a node with a sandbox`) : error;
  }
}
