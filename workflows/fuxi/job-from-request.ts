/**
 * A job whose input is a request, and no whole document (services/fuxi/request-contract.ts). Its first run writes the document, and continues as a
 * run whose input that is. So retries, promotions and pages find a document like any other.
 */

import {
  isCancellation,
  makeContinueAsNewFunc,
  proxyActivities,
  setCurrentDetails,
  upsertMemo,
  upsertSearchAttributes,
  workflowInfo,
} from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { schemaProblems } from '../../services/base/problems.ts';
import { type JsonObject, withDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import type { JobProgress } from '../../services/fuxi/progress-contract.ts';
import { RERUN_MEMO, rerunSchema, rerunsIn, selectSchema } from '../../services/fuxi/request-contract.ts';
import { namesSource } from '../../services/fuxi/source-contract.ts';
import { invalidDocument } from '../invalid-document.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';
import { answerBeforePlan } from './before-plan.ts';
import { PLAN_OPTIONS } from './job-activities.ts';
import { fetchDocument } from './job-from-source.ts';
import { isScheduled, plannedStartMs } from './job-times.ts';
import { countMetric } from './metrics.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';

const { prepareRerun, selectPart } = proxyActivities<Activities>(PLAN_OPTIONS);

export async function continueFromRequest(input: JsonObject): Promise<never> {
  const progress = answerBeforePlan('request', `the ${namesSource(input) ? 'source' : 'document'} is still being fetched`);
  setCurrentDetails('**Job**: writing its document');
  const document = await writeDocument(input, progress).catch((error) => Promise.reject(recordFailure(error, input, progress)));
  return await makeContinueAsNewFunc({ memo: workflowInfo().memo })(document);
}

/** Failures: InvalidJob, PermissionDenied, and those of `withSource`. */
async function writeDocument(input: JsonObject, progress: JobProgress): Promise<JsonObject> {
  // Backfills, calendars and `after` read a schedule's document.
  if (isScheduled() || workflowInfo().cronSchedule) {
    const path = rerunsIn(input)[0]?.kind ?? (namesSource(input) ? 'source' : 'select');
    throw invalidDocument('InvalidJob', [{ path, message: "can't be in a schedule; apply the repository with fuxiApply" }]);
  }
  if (rerunsIn(input).length > 0) return await findEarlierDocument(input);
  const { select, ...given } = input;
  const selectors = select === undefined ? undefined : parseSelect(select);
  const document = namesSource(given) ? await fetchDocument(given, progress) : (withDate(given, plannedStartMs()) as JsonObject);
  return selectors ? await selectPart.executeWithOptions({ summary: 'find the selected tasks' }, [document, selectors]) : document;
}

function parseSelect(select: unknown): string[] {
  const { data, error } = selectSchema.safeParse(select);
  if (data) return data;
  const problems = schemaProblems(error).map(({ message }) => ({ path: 'select', message }));
  throw invalidDocument('InvalidJob', problems);
}

async function findEarlierDocument(input: JsonObject): Promise<JsonObject> {
  const { data: request, error } = rerunSchema.safeParse(input);
  if (!request) throw invalidDocument('InvalidJob', schemaProblems(error));
  const { document, source, rerunOf } = await prepareRerun.executeWithOptions({ summary: 'read the document of the earlier job' }, [
    request,
  ]);
  if (source) upsertMemo({ source });
  if (rerunOf) upsertMemo({ [RERUN_MEMO]: rerunOf });
  return document;
}

/** @returns the failure to throw */
function recordFailure(error: unknown, { trial }: JsonObject, progress: JobProgress): unknown {
  const outcome = isCancellation(error) ? 'cancelled' : 'failed';
  progress.phase = outcome;
  progress.finishedAtMs = Date.now();
  if (outcome === 'failed') progress.failure = rootCauseOf(error).message;
  setCurrentDetails(withCodeBlocks(`**Job**: ${outcome} before it had a document`, progress.failure, progress.notes?.join('\n')));
  upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: outcome }]);
  if (!trial) countMetric('jobs', 1, { outcome });
  return rootFailureOf(error);
}
