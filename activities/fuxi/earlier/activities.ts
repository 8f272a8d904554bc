import type { createJobActivities } from '../job-activities.ts';
import { withMaskedFailures } from '../mask-secrets.ts';
import { createCompareLoads } from '../publish/compare-loads.ts';
import { inspectLoad, loadNotes } from '../publish/find-load-notes.ts';
import type { FuxiServices } from '../services.ts';
import { createLoadTaskTable } from './load-task-table.ts';
import { createPrepareTable } from './prepare-table.ts';

/** The activities that only workflows/fuxi/earlier calls. Most are other names, which kept a request from workers that would ignore a part of it. */
export function createEarlierActivities(
  services: FuxiServices,
  { planJob, planDeferredTask, publishJob, beginMerge }: ReturnType<typeof createJobActivities>,
) {
  const prepareTable = withMaskedFailures(services, createPrepareTable(services), ({ load }) => load.table.secrets);
  const findLoadNotes = async (request: Parameters<typeof inspectLoad>[1]): Promise<string[]> =>
    loadNotes(request, await inspectLoad(services, request)).notes;
  return {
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
