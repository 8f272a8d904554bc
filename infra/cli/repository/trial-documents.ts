/** The documents that `plan --try` runs. */

import { describeProblems } from '../../../services/base/problems.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { checkQueries } from '../fuxi/check-queries.ts';
import { partOf } from '../fuxi/select-part.ts';

export interface TrialChoice {
  date: string;
  /** The run ids of the trials whose outputs it reads. */
  readsTrials: string[];
  /** Whether a task runs. It reads the others as they are published. */
  runs(task: string): boolean;
}

/** @returns the trial of a document, or why there is none */
export async function trialOf(given: JsonObject, { date, readsTrials, runs }: TrialChoice): Promise<JsonObject | string> {
  if (given.pipeline) return 'a pipeline has no trials';
  // The jobs that it would wait for are the earlier trials, or have run for that date.
  const { after: _, ...fields } = given;
  const document = { ...fields, date, trial: true, ...(readsTrials.length > 0 && { readsTrials }) };
  const parsed = parseJob(document);
  if (!parsed.ok) return describeProblems(parsed.problems);
  const owners = [...new Set(Object.values(parsed.job.tasks).map(({ owner }) => owner))];
  if (owners.every(runs)) return document;
  if (!owners.some(runs)) return 'it has only mirrors, and these are unchanged';
  const linked = await checkQueries(parsed.job);
  return linked.ok ? partOf(document, linked.job, owners.filter(runs)).document : describeProblems(linked.problems);
}
