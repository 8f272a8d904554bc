/** Tells whether a run of a pipeline is current: it had the deployed version, or only files have changed that none of its steps has read. */

import { compareRecord, FILE_TIMES, FILES } from '../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { checkoutIdIn, isSameCheckout } from '../../../services/fuxi/core/reuse/file-order.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { recordedPrograms } from '../../../services/lineage/client.ts';
import type { CheckedRecord } from '../../../services/lineage/contract.ts';
import type { LedgerRun, PipelineFacts } from '../../../services/shennong/jobs-contract.ts';
import type { ProgramFiles } from '../reuse/program-files.ts';
import type { Sources } from './sources.ts';

export const pipelineOf = ({ pipeline, programs }: JsonObject): PipelineFacts => ({
  ...(pipeline as PipelineFacts),
  programs: programs as string | undefined,
});

/** `pipeline run` has a task queue of its own, so the queue counts only for a team's own worker, which has no version. */
export const isSamePipeline = (a: PipelineFacts, b: PipelineFacts): boolean =>
  a.workflow === b.workflow && (a.version ?? a.taskQueue) === (b.version ?? b.taskQueue);

/** @param records those of the run's period */
export async function hasSamePrograms(
  sources: Sources,
  { runId, quotaGroup, facts }: LedgerRun,
  now: PipelineFacts,
  records: readonly CheckedRecord[],
): Promise<boolean> {
  const before = facts?.pipeline;
  if (before?.programs === undefined) return false;
  if (now.codeVersion === undefined || before.codeVersion !== now.codeVersion || before.workflow !== now.workflow) return false;
  const checkoutId = checkoutIdIn(now.programs);
  if (checkoutId && isSameCheckout(checkoutIdIn(before.programs), checkoutId)) return true;
  const files = await sources.programFiles(now.programs);
  const { jobs } = await sources.lineage.stepsOfRun({ runId, quotaGroup });
  if (!files || jobs.length === 0) return false;
  return jobs.every(({ parentRunId, names }) => {
    const own = records.filter((record) => record.parentRunId === parentRunId);
    const recorded = new Map(own.flatMap(recordedPrograms));
    return names.every((step) => {
      const versions = recorded.get(step);
      // A step that has failed, or that gives no table, has no record. Any file may matter to it.
      return versions !== undefined && hasSameFiles(versions, files, checkoutId);
    });
  });
}

/** The pipeline's code is the same, so its step would be the same but for the files. */
function hasSameFiles(recorded: Versions, files: ProgramFiles, checkoutId: string | undefined): boolean {
  if (!(FILES in recorded)) return true;
  const versions = { ...recorded, [FILES]: files.fingerprint(), [FILE_TIMES]: checkoutId };
  return compareRecord('freshness', recorded, { versions, files }).length === 0;
}
