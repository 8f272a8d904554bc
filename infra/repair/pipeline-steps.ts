/** Joins the recorded steps of a pipeline's run into one job, which shows what the run reads and writes. */
import { decodeJob, type EncodedJob } from '../../services/fuxi/core/document/encoding.ts';
import type { Job } from '../../services/fuxi/core/document/job.ts';
import type { StepJob } from '../../services/lineage/contract.ts';

/** Undefined unless all steps are known. */
export function joinSteps(recorded: readonly StepJob[]): Job | undefined {
  if (recorded.some(({ plan }) => plan === undefined) || hasAmbiguousNames(recorded)) return undefined;
  const jobs = recorded.map(({ plan }) => decodeJob(plan as EncodedJob));
  // Linking needs the period, to give appends their batches.
  const base = jobs.find(({ tasks }) => Object.values(tasks).some(({ load }) => load?.append)) ?? jobs[0];
  return base && { ...base, tasks: Object.fromEntries(jobs.flatMap(({ tasks }) => Object.entries(tasks))) };
}

/** The names of steps start over in a child workflow, and after continue-as-new. Within one workflow, a name repeats only for another try. */
function hasAmbiguousNames(recorded: readonly StepJob[]): boolean {
  const workflows = new Map(recorded.flatMap(({ names, parentRunId }) => names.map((name) => [name, parentRunId])));
  return recorded.some(({ names, parentRunId }) => names.some((name) => workflows.get(name) !== parentRunId));
}
