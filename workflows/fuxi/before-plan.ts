/** The handlers of a run that only prepares the job's real run, and then continues as that. */

import { setHandler } from '@temporalio/workflow';
import type { JobProgress } from '../../services/fuxi/progress-contract.ts';
import { DESCRIPTIONS, overviewQuery, planQuery, progressQuery, whyQuery } from './messages.ts';
import { refuseUpdates } from './with-source.ts';

const UPDATES = ['pause', 'resume', 'retryInstance', 'setBackup', 'setPriority'];

/** @param why it can't take updates yet. @returns the progress that the queries report */
export function answerBeforePlan(name: string, why: string): JobProgress {
  const progress: JobProgress = { name, phase: 'planning', paused: false, tasks: {}, outputs: [], startedAtMs: Date.now() };
  setHandler(progressQuery, () => progress, { description: DESCRIPTIONS.progress });
  setHandler(planQuery, () => null, { description: DESCRIPTIONS.plan });
  setHandler(whyQuery, () => [], { description: DESCRIPTIONS.why });
  setHandler(overviewQuery, () => ({ progress, decisions: [] }));
  refuseUpdates(UPDATES, why);
  return progress;
}
