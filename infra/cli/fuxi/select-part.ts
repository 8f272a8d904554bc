/** `job submit --select`. */

import { hashOf } from '../../../activities/fuxi/hash.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { withQueryFiles } from '../../../services/fuxi/core/document/query-files.ts';
import { type Selection, selectTasks, tasksOfSelector } from '../../../services/fuxi/core/document/select-tasks.ts';
import { DEFINITION, definitionOf } from '../../../services/fuxi/core/reuse/task-definition.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { say, UsageError } from '../../terminal/action.ts';

/** @param job the document, linked. Errors: UsageError. */
export function selectPart(given: JsonObject, job: Job, selectors: readonly string[]): JsonObject {
  const whole = withQueryFiles(given).document as JsonObject;
  if ((whole.pipes as unknown[] | undefined)?.length) throw new UsageError('--select is not for a job with "pipes"');
  const names = selectors.flatMap((selector) => {
    const found = tasksOfSelector(job, selector);
    if (!found) throw new UsageError(`--select ${selector}: there is no such task; the tasks are ${Object.keys(whole.tasks!).join(', ')}`);
    return found;
  });
  const { document, added } = partOf(given, job, names);
  if (added.length > 0) say(`feitian: also running ${added.join(', ')}, whose rows the selected tasks can't take from a published table`);
  if (document !== given && job.after) say('feitian: the run waits for the job\'s "after"; --date chooses a day that is ready');
  return document;
}

/** The document of these tasks and of those that must run with them. It is `given` if that makes all. */
export function partOf(given: JsonObject, job: Job, names: readonly string[]): Selection {
  const { document, added } = selectTasks(withQueryFiles(given).document as JsonObject, job, names);
  const tasks = Object.values(job.tasks).filter(({ owner }) => Object.hasOwn(document.tasks!, owner));
  if (tasks.length === job.order.length) return { document: given, added };
  const selection = Object.fromEntries(tasks.map((task) => [task.name, hashOf(definitionOf(task, false)[DEFINITION])]));
  return { document: { ...document, selection }, added };
}
