/** What Temporal's Web UI and its lists show of a job. Each update of the search attributes costs Temporal a write, so brief phases get none. */

import { setCurrentDetails, upsertSearchAttributes, workflowInfo } from '@temporalio/workflow';
import { jobDetails } from '../../services/fuxi/core/job-master/details.ts';
import type { JobStep } from '../../services/fuxi/core/job-master/job-master.ts';
import type { JobRun } from '../../services/fuxi/core/job-master/job-run.ts';
import type { JobPhase } from '../../services/fuxi/progress-contract.ts';
import { pageUrlOf } from '../page-links.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';
import { publishWaitKind } from './waits-for.ts';

/** Each workflow has its own instance of this module. */
let shownPhase: JobPhase | undefined;

export function showDetails({ state }: JobRun): void {
  const { namespace, workflowId: id, runId: run } = workflowInfo();
  const render = (): string => jobDetails(state.progress(), state.plan, namespace, pageUrlOf('job', { id, run }));
  // Temporal turns the details into JSON only when the Web UI asks for them. Rendering them at each change would slow down every step.
  setCurrentDetails({ toJSON: render } as unknown as string);
}

export function showStep(run: JobRun, { kind }: JobStep): void {
  // A plan is usually made within the first workflow task, and a small job publishes within milliseconds.
  const isUnseen = (kind === 'claim' || kind === 'plan') && shownPhase === undefined;
  const isBrief = (kind === 'stage' || kind === 'commit') && run.hasInlineTaskMasters;
  const isRestarting = kind === 'cleanUp' && !['done', 'failed', 'cancelled'].includes(run.state.phase);
  if (isUnseen || isBrief || isRestarting) showWait(run);
  else showPhase(run, run.state.phase);
}

/** The search attributes that never change go with the first phase. */
export function showPhase(run: JobRun, phase: JobPhase): void {
  run.state.phase = phase;
  showWait(run);
  if (phase === shownPhase) return;
  const { name, user, quotaGroup, priority } = run.job;
  const fixed = [
    { key: SEARCH_ATTRIBUTE_KEYS.jobName, value: name },
    { key: SEARCH_ATTRIBUTE_KEYS.user, value: user },
    { key: SEARCH_ATTRIBUTE_KEYS.quotaGroup, value: quotaGroup },
    { key: SEARCH_ATTRIBUTE_KEYS.priority, value: priority },
  ];
  // A duplicate of a scheduled run is done at once, and must not be found under the job's name.
  const isFirst = shownPhase === undefined && phase !== 'done';
  upsertSearchAttributes([...(isFirst ? fixed : []), { key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
  shownPhase = phase;
}

/** Call after each event that can begin or end a wait. */
export const showWait = ({ state }: JobRun): void => publishWaitKind(state.waitKind);
