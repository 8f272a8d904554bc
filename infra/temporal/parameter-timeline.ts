/** Keeps the parameters that a schedule has had in the memo of its action, since Temporal knows only the present ones. */
import type { ScheduleDescription } from '@temporalio/client';
import { SUPERSEDED_MAX } from '../../services/fuxi/core/document/run-fields.ts';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';
import { areSameParameters } from '../../services/shennong/core/schedule-parameters.ts';
import type { ScheduledParameters } from '../../services/shennong/jobs-contract.ts';

const TIMELINE_MEMO = 'feitianParameters';

function extended(timeline: ScheduledParameters[], document: unknown, sinceMs: number): ScheduledParameters[] {
  const parameters = { ...((document as JsonObject | undefined)?.parameters as Record<string, string> | undefined) };
  const last = timeline.at(-1);
  return last && areSameParameters(last.parameters, parameters) ? timeline : [...timeline, { parameters, sinceMs }].slice(-SUPERSEDED_MAX);
}

/** The oldest first. The last entry has the present parameters, also if another client has changed them. */
export function parameterTimeline({ action, info }: ScheduleDescription): ScheduledParameters[] {
  const stored = action.memo?.[TIMELINE_MEMO];
  return extended(Array.isArray(stored) ? stored : [], action.args?.[0], (info.lastUpdatedAt ?? info.createdAt).getTime());
}

/** The timeline of a schedule that is about to get this document. */
export const nextTimeline = (before: ScheduleDescription, document: JsonObject): ScheduledParameters[] =>
  extended(parameterTimeline(before), document, Date.now());

export const timelineMemo = (before: ScheduleDescription, document: JsonObject): JsonObject => ({
  [TIMELINE_MEMO]: nextTimeline(before, document),
});
