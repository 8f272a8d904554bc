/** The steps of the runs that began before 0.4, or during an upgrade. Their histories must replay, so don't change their commands. */

import type { JobPath } from '../job-run.ts';
import { plan } from './job-plan.ts';
import { publish } from './job-publish.ts';
import { mentionsKeptOutput } from './old-histories.ts';
import { startTasks } from './run-task.ts';

export const EARLIER_PATH: JobPath = { plan, startTasks, publish, mentionsKeptOutput };
