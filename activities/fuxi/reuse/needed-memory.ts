/** Stores the memory that a job's tasks have needed, beside its kept outputs. It expires with them, so a task that needs less again gets less. */
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import type { NeededMemory } from '../../../services/fuxi/core/plan/start-resources.ts';
import { keptDirectoryOf } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import { readStored } from '../plan/store-plan.ts';

type JobName = Pick<Job, 'name' | 'renamedFrom' | 'user' | 'quotaGroup'>;
export type MemoryRecord = JobName & { needed: NeededMemory };

const pathOf = (job: JobName): string => `${keptDirectoryOf(job)}/memory-${hashOf(job.user)}.json`;

/** Errors are ignored here and when writing: they cost at most an attempt that runs out of memory. */
export const readNeededMemory = (pangu: PanguClient, job: JobName): Promise<NeededMemory | undefined> =>
  readStored<NeededMemory>(pangu, pathOf(job)).catch(() => undefined);

export async function writeNeededMemory(pangu: PanguClient, record: MemoryRecord): Promise<void> {
  await pangu.writeFile(pathOf(record), JSON.stringify(record.needed), { parents: true }).catch(() => {});
}
