import type { createJobActivities } from '../../activities/fuxi/job-activities.ts';
import { withMaskedFailures } from '../../activities/fuxi/mask-secrets.ts';
import { createCompareLoads } from '../../activities/fuxi/publish/compare-loads.ts';
import { inspectLoad, loadNotes } from '../../activities/fuxi/publish/find-load-notes.ts';
import type { FuxiServices } from '../../activities/fuxi/services.ts';
import { withVersionedNames } from '../../services/fuxi/activities-contract.ts';
import { createLoadTaskTable } from './load-task-table.ts';
import { createPrepareTable } from './prepare-table.ts';

/** The activities that only the jobs of the last release call. Most are other names for today's. */
export function createLastReleaseActivities(services: FuxiServices, current: ReturnType<typeof createJobActivities>): object {
  const { planJob, planDeferredTask, publishJob, beginMerge } = current;
  const prepareTable = withMaskedFailures(services, createPrepareTable(services), ({ load }) => load.table.secrets);
  const findLoadNotes = async (request: Parameters<typeof inspectLoad>[1]): Promise<string[]> =>
    loadNotes(request, await inspectLoad(services, request)).notes;
  return {
    ...withVersionedNames({ ...current, findOddTypes: current.findInferredTypes }, 'V2'),
    planTableJob: planJob,
    planConnectedJob: planJob,
    planImageJob: planJob,
    planConnectedTask: planDeferredTask,
    findLoadNotes: withMaskedFailures(services, findLoadNotes, ({ table }) => table.secrets),
    compareLoads: createCompareLoads(services),
    loadTaskTable: withMaskedFailures(services, createLoadTaskTable(services), ({ table }) => table.secrets),
    prepareTable,
    prepareCorrection: prepareTable,
    beginLooseMerge: beginMerge,
    publishOutputs: publishJob,
    publishTrees: publishJob,
    publishChanges: publishJob,
  };
}
