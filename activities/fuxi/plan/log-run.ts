import { activityInfo } from '@temporalio/activity';
import { declaredOutputs } from '../../../services/fuxi/core/document/declared-data.ts';
import type { EncodedJob } from '../../../services/fuxi/core/document/encoding.ts';
import { fileSourcesOf, sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import { type Job, ownerOf } from '../../../services/fuxi/core/document/job.ts';
import { type KeptIndex, keptDirectoryOf } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { rootOf } from '../../../services/lineage/core/locations.ts';
import type { StepPosition } from '../../../services/lineage/publish-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { outputOf } from '../../../services/repair/core/match-outputs.ts';
import type { FuxiServices } from '../services.ts';

/** Call it before the run lists any file, so that none of these is removed for space. @param job with what its views read */
export async function logRun({ runLog }: FuxiServices, runId: string, job: Job, indexes: readonly KeptIndex[]): Promise<void> {
  const reads = Object.values(job.tasks).flatMap((task) => [
    ...fileSourcesOf(task).map(({ filePattern }) => rootOf({ pattern: filePattern })),
    ...sqlTablesOf(task).map(([, { sqlTable }]) => jobTableName(sqlTable)),
    ...(task.program.kind === 'query' ? ['*'] : []),
  ]);
  await runLog?.begin({
    runId,
    workflowId: activityInfo().workflowExecution!.workflowId,
    job: job.partOf ?? job.name,
    quotaGroup: job.quotaGroup,
    keptDirectory: keptDirectoryOf(job),
    reads: [...new Set(reads)],
    writes: [...new Set(declaredOutputs(job).map((output) => outputOf(output).location))],
    reused: [...new Set(indexes.flatMap((index) => Object.values(index).flatMap(({ files }) => files.directories)))],
  });
}

/** Call it before anything can refuse the job, because a pipeline may go on after a failed step. */
export async function logSteps({ runLog }: FuxiServices, runId: string, job: EncodedJob, position: StepPosition): Promise<void> {
  const { files: _, ...plan } = job;
  const names = [...new Set(Object.keys(job.tasks).map(ownerOf))];
  await runLog?.addSteps({ ...position, runId, job: job.partOf!, quotaGroup: job.quotaGroup, names, plan });
}
