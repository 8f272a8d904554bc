/**
 * Runs a query that is too large for one process. ODPS splits it into stages, which run as the tasks of an ordinary job. So they show in the Temporal
 * Web UI, and each stage is retried separately.
 */

import {
  isCancellation,
  ParentClosePolicy,
  patched,
  proxyActivities,
  setCurrentDetails,
  setHandler,
  startChild,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { withSuggestedTypes } from '../../services/datasets/core/type-mismatch.ts';
import type { JobResult } from '../../services/fuxi/progress-contract.ts';
import {
  type PlanRequest,
  type QueryDocument,
  type QueryProgress,
  queryDocumentSchema,
  stagesId,
} from '../../services/odps/query-contract.ts';
import { SEARCH_ATTRIBUTE_KEYS } from '../fuxi/search-attributes.ts';
import { failedTaskOf } from '../fuxi/task-master-runner.ts';
import { invalidDocument } from '../invalid-document.ts';
import { progressQuery } from '../long-work.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';

const { planQuery } = proxyActivities<Activities>({
  startToCloseTimeout: '10 minutes',
  heartbeatTimeout: '30 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' },
});

type EnterPhase = (phase: QueryProgress['phase'], failure?: string) => void;

export async function odpsQuery(document: unknown): Promise<JobResult> {
  const parsed = queryDocumentSchema.safeParse(document);
  if (!parsed.success) throw invalidDocument('InvalidQuery', schemaProblems(parsed.error));
  const query = parsed.data;
  const progress: QueryProgress = { phase: 'planning', sql: query.sql, notes: [] };
  setHandler(progressQuery, () => progress, { description: 'The phase, and the job that runs the stages' });
  upsertSearchAttributes([
    { key: SEARCH_ATTRIBUTE_KEYS.user, value: query.user },
    { key: SEARCH_ATTRIBUTE_KEYS.quotaGroup, value: query.quotaGroup },
  ]);
  const enter: EnterPhase = (phase, failure) => {
    progress.phase = phase;
    setCurrentDetails(withCodeBlocks(`**${phase}**`, failure, [query.sql, ...progress.notes].join('\n\n')));
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
  };
  enter('planning');
  try {
    const result = await run(query, progress, enter);
    enter('done');
    return result;
  } catch (error) {
    if (isCancellation(error)) enter('cancelled');
    else enter('failed', rootCauseOf(error).message);
    throw rootFailureOf(error);
  }
}

/** Types of large files are inferred from samples. If a stage finds a value of another type, the query is planned again with that type. */
async function run(query: QueryDocument, progress: QueryProgress, enter: EnterPhase, types?: PlanRequest['types']): Promise<JobResult> {
  const { workflowId } = workflowInfo();
  const request = { id: workflowId, query, ...(types ? { types } : {}) };
  const { job, notes } = query.planned ?? (await planQuery.executeWithOptions({ summary: 'cut the query into stages' }, [request]));
  progress.notes = notes;
  const handle = await startChild('fuxiJob', {
    workflowId: stagesId(workflowId),
    args: [job],
    parentClosePolicy: ParentClosePolicy.REQUEST_CANCEL,
    staticSummary: 'stages of the query',
  });
  progress.job = { workflowId: handle.workflowId, runId: handle.firstExecutionRunId };
  enter('running');
  try {
    return (await handle.result()) as JobResult;
  } catch (error) {
    const suggestion = failedTaskOf(error)?.facts?.suggestion;
    // If ODPS planned the query before starting this workflow, it also does the replanning.
    const correctedTypes = query.planned ? undefined : withSuggestedTypes(types ?? {}, suggestion);
    if (!correctedTypes || !patched('plan-with-asked-types')) throw error;
    enter('planning');
    return run(query, progress, enter, correctedTypes);
  }
}
