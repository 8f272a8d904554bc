/** A job does not begin while a master or worker of an older release runs. Shennong shows that as a wait for a worker, since the job has no phase. */

import { continueAsNew, patched, proxyActivities, setCurrentDetails } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { UPGRADE_WAIT_MARKER } from '../../services/fuxi/activities-contract.ts';
import type { JobControls } from '../../services/fuxi/core/job-master/job-state.ts';
import { answerBeforePlan } from './before-plan.ts';

const { awaitUpgrade } = proxyActivities<Activities>({
  startToCloseTimeout: '10 seconds',
  retry: { initialInterval: '1 second', maximumInterval: '5 seconds' },
});

const NOTE = 'it waits until the upgrade has replaced all masters and workers; see: feitian status';

/** The worker answers this by allowing the marker, which costs other jobs no activity. */
export const mustWaitForUpgrade = (): boolean => patched(UPGRADE_WAIT_MARKER);

/** Starts the job anew afterwards, with the code of whichever release has remained. */
export async function waitForUpgrade(document: unknown, controls: JobControls | undefined): Promise<never> {
  const progress = answerBeforePlan(String(Object(document).name ?? 'request'), 'the job waits for an upgrade');
  progress.notes = [NOTE];
  setCurrentDetails(`**Job**: ${NOTE}`);
  await awaitUpgrade.executeWithOptions({ summary: 'wait for the upgrade' }, []);
  return await continueAsNew(document, ...(controls ? [controls] : []));
}
