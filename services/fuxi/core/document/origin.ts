/** What a run needs to know of its document besides the tasks, in which the placeholders are filled in. */

import { type JsonObject, mentionsDate } from '../schedule/job-dates.ts';
import { identityOf, type RunIdentity, type RunStart } from '../schedule/run-identity.ts';
import { withQueryFiles } from './query-files.ts';

export interface JobOrigin {
  identity: RunIdentity;
  timezone: unknown;
  /** Its tasks, pipes or files have a placeholder for the date. */
  mentionsDate: boolean;
  /** By task, the fields that can change its columns. They are the same for each date. */
  programs: Record<string, unknown[]>;
  /** By task. */
  descriptions: Record<string, string | undefined>;
  /** What the steps of its pipeline inherit, besides the identity. */
  stepFields: JsonObject;
}

export const writtenProgramOf = ({ run, input, inputs, types, env, requirements }: JsonObject): unknown[] => [
  run,
  input,
  inputs,
  types,
  env,
  requirements,
];

/** @param document a valid one */
export function originOf(document: JsonObject, start: RunStart): JobOrigin {
  const { priority, timezone, schedule, files, programs, requirements, fresh, keepReplaced } = document;
  const { tasks = {} } = withQueryFiles(document).document as { tasks?: Record<string, JsonObject> };
  return {
    identity: identityOf(document, start),
    timezone,
    mentionsDate: mentionsDate([document.tasks, document.pipes, files]),
    programs: Object.fromEntries(Object.entries(tasks).map(([name, task]) => [name, writtenProgramOf(task)])),
    descriptions: Object.fromEntries(Object.entries(tasks).map(([name, task]) => [name, task.description as string | undefined])),
    stepFields: { priority, timezone, schedule, files, programs, requirements, fresh, keepReplaced },
  };
}
