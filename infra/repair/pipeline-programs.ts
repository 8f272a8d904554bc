/** Tells whether a run of a pipeline is current although another version is deployed, because only files have changed that none of its steps has read. */

import type { ProgramFiles } from '../../activities/fuxi/reuse/program-files.ts';
import { compareRecord, FILE_TIMES, FILES } from '../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../services/fuxi/core/record/dependency.ts';
import { readVersions } from '../../services/fuxi/core/record/released.ts';
import { isSameCheckout, stampIn } from '../../services/fuxi/core/reuse/file-order.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import type { CheckedRecord } from '../../services/lineage/contract.ts';
import { childrenOf, type Execution } from './pipeline-steps.ts';
import type { Sources } from './sources.ts';

/** @param records those of the run's period */
export async function hasSamePrograms(
  sources: Sources,
  run: Execution & { document: JsonObject },
  deployed: JsonObject,
  records: readonly CheckedRecord[],
): Promise<boolean> {
  const [before, now] = [run.document, deployed].map(({ pipeline = {} }) => pipeline as JsonObject) as [JsonObject, JsonObject];
  if (now.codeVersion === undefined || before.codeVersion !== now.codeVersion || before.workflow !== now.workflow) return false;
  if (run.document.programs === undefined) return false;
  const stamp = stampIn(deployed.programs as string | undefined);
  if (stamp && isSameCheckout(stampIn(run.document.programs as string), stamp)) return true;
  const files = await sources.programFiles(deployed.programs as string | undefined);
  const [workflow] = (await childrenOf(sources.client, run)) ?? [];
  const jobs = workflow && (await childrenOf(sources.client, workflow));
  if (!files || !jobs) return false;
  const recorded = new Map(
    records.filter(({ parentRunId }) => parentRunId === workflow.runId).flatMap(({ programs }) => Object.entries(programs)),
  );
  // A step that has failed, or that gives no table, has no record. Any file may matter to it.
  return jobs
    .flatMap(({ input }) => Object.keys((input as { tasks?: object } | undefined)?.tasks ?? { unknown: true }))
    .every((step) => {
      const stored = recorded.get(step);
      return stored !== undefined && hasSameFiles(readVersions(stored), files, stamp);
    });
}

/** The pipeline's code is the same, so its step would be the same but for the files. */
function hasSameFiles(recorded: Versions, files: ProgramFiles, stamp: string | undefined): boolean {
  if (!(FILES in recorded)) return true;
  const versions = { ...recorded, [FILES]: files.fingerprint(), [FILE_TIMES]: stamp };
  return compareRecord('freshness', recorded, { versions, files }).length === 0;
}
