/**
 * The steps of the runs that began before 0.4, or on a worker of 0.4 or 0.5 during an upgrade. Their histories must replay, so don't change their
 * commands.
 */

import type { JobPath } from '../job-run.ts';
import { has } from '../version.ts';
import { EXPORT } from './export.ts';
import { plan } from './job-plan.ts';
import { publish } from './job-publish.ts';
import { mentionsKeptOutput } from './old-histories.ts';
import { parse } from './parse-job.ts';
import { startTasks } from './run-task.ts';
import { completeInput } from './task-input.ts';

export const EARLIER_PATH: JobPath = {
  parse,
  plan,
  startTasks,
  completeInput,
  isAlwaysInline: () => false,
  sparesMax: () => (has('quick-steps') ? 1 : 0),
  isLocal: { finishLoad: () => false, indexOutputs: () => true, cleanupJob: () => has('short-steps') },
  kinds: [EXPORT],
  publish,
  mayHaveLostOutput: (_run, _reader, cause) => mentionsKeptOutput(cause),
  explainFailure: async (_run, failure) => failure,
};
