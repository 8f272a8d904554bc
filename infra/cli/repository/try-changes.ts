/** `feitian plan --try`: uploads the programs of the jobs that the plan concerns, and follows the workflow `fuxiTry`. */

import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowHandle } from '@temporalio/client';
import { FUXI_TRY, type TryProgress, type TryResult } from '../../../services/fuxi/try-contract.ts';
import type { Temporal } from '../../connect/temporal.ts';
import { resultOf } from '../../operations/trials.ts';
import { lastProgress } from '../../temporal/follow-workflow.ts';
import { shortId, startWorkflow } from '../../temporal/start-workflow.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { say } from '../../terminal/action.ts';
import { sendPrograms } from '../fuxi/send-job.ts';
import type { Repository } from './read-repository.ts';
import { type LocatedPlan, planRequestOf } from './requests.ts';

const POLL_MS = 500;

export async function tryChanges(
  { client, cluster }: Temporal,
  { revision: repository, jobs }: Repository,
  { affected, unchangedMirrors = [] }: LocatedPlan,
  { dir, date }: { dir: string; date?: string | undefined },
): Promise<TryResult> {
  const tried = new Set([...affected, ...unchangedMirrors.filter(({ isOutdated }) => isOutdated)].map(({ job }) => job));
  if (tried.size === 0) return { trials: [], diff: { outputs: [], notes: [] } };
  for (const { document, programs, pipeline } of jobs) if (tried.has(document.name) && !pipeline) await sendPrograms(programs, dir);
  const input = { ...(await planRequestOf(cluster, { repository, jobs })), date };
  const id = shortId('trials', repository.name);
  const handle = await startWorkflow(client, FUXI_TRY, id, input, { staticSummary: workflowSummary(FUXI_TRY, repository.name) });
  say(`feitian: the workflow ${id} runs the trials, also if this command ends`);
  return await follow(handle);
}

async function follow(handle: WorkflowHandle): Promise<TryResult> {
  const ending = resultOf<TryResult>(handle);
  for (let said = 0; ; ) {
    const result = await Promise.race([ending, delay(POLL_MS)]);
    const started = (await lastProgress<TryProgress>(handle))?.started.slice(said) ?? [];
    for (const { what, id } of started) say(`feitian: trying ${what} as the job ${id}`);
    said += started.length;
    if (result) return result;
  }
}
