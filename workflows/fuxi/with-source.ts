/** The step that turns a source into uploaded files, for jobs, repositories and rollouts (services/fuxi/source-contract.ts). */

import {
  ApplicationFailure,
  CancellationScope,
  defineUpdate,
  executeChild,
  ParentClosePolicy,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  upsertMemo,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { codeSpan, withCodeBlocks } from '../../services/base/code-block.ts';
import { describeFetched, describeSource, fetchedIn } from '../../services/fuxi/core/sources/describe-source.ts';
import type { Fetched, FetchedSource, FetchPlan, FetchRequest } from '../../services/fuxi/source-contract.ts';
import { rootFailureOf } from '../root-cause.ts';
import { PLAN_OPTIONS } from './job-activities.ts';

const { planFetch, takeFetched, removeFetched } = proxyActivities<Activities>(PLAN_OPTIONS);

/** Fetches a source, records it in the memo, and calls `use` while the output of its fetch job exists. Failures: InvalidSource, SourceUnavailable, and those of a job. */
export async function withSource<Result>(request: FetchRequest, use: (fetched: Fetched) => Result | Promise<Result>): Promise<Result> {
  setCurrentDetails(withCodeBlocks('**Fetching the source**', describeSource(request.source)));
  // The second round is for a cached result whose files somebody has removed.
  for (let usesCache = true; ; usesCache = false) {
    const plan = await planFetch.executeWithOptions({ summary: 'look for the source in the cache' }, [request, { usesCache }]);
    try {
      await runFetchJob(request, plan);
      const fetched = await takeFetched.executeWithOptions({ summary: 'store the files of the source' }, [request, plan]);
      if (!fetched) continue;
      showFetched(fetched);
      return await use(fetched);
    } finally {
      if (plan.job) await removeOutput(plan);
    }
  }
}

/** The field of a result that says which commit or archive the workflow has used. */
export function sourceOfRun(): { source?: FetchedSource } {
  const fetched = fetchedIn(workflowInfo().memo)?.fetched;
  return fetched ? { source: fetched } : {};
}

/** The workflow's own handlers replace these afterwards. */
export function refuseUpdates(names: readonly string[], why = 'the source is still being fetched'): void {
  const refuse = (): never => {
    throw ApplicationFailure.create({
      type: 'NotReady',
      message: `${why}; try again later, or cancel the workflow`,
    });
  };
  for (const name of names) setHandler(defineUpdate(name), () => {}, { validator: refuse });
}

function showFetched({ fetched, notes }: Fetched): void {
  upsertMemo({ source: { fetched, notes } });
  setCurrentDetails(withCodeBlocks('**The source is fetched**', describeFetched(fetched)));
}

async function runFetchJob({ source }: FetchRequest, { job }: FetchPlan): Promise<void> {
  if (!job) return;
  const { workflowId, runId } = workflowInfo();
  try {
    await executeChild('fuxiJob', {
      workflowId: `${workflowId}/source-${runId.slice(-6)}`,
      args: [job],
      parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
      staticSummary: `fetch ${codeSpan(describeSource(source).slice(0, 150))}`,
    });
  } catch (error) {
    throw rootFailureOf(error, { prefix: `${describeSource(source)} can't be fetched: ` });
  }
}

const removeOutput = ({ output }: FetchPlan): Promise<void> =>
  CancellationScope.nonCancellable(() => removeFetched.executeWithOptions({ summary: 'remove the output of the fetch job' }, [output]));
