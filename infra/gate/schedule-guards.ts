/** A schedule runs with the rights of whoever wrote it last, and only while that key is valid. */
import { isAdministrator } from '../../workflows/rights/needs.ts';
import type { Start } from '../temporal/find-runs.ts';
import type { createGuards, Guards } from '../temporal/guards.ts';
import { HOW_TO_TAKE_OVER, scheduleIdOfJob } from '../temporal/job-schedules.ts';
import { CONTROL, ignoreNotFound } from '../temporal/workflow-access.ts';
import { findAuthor, revokedKeyOf } from './authors.ts';
import type { GateCall } from './call.ts';
import { isReservedId } from './reserved-ids.ts';
import { stampOrRefuse } from './starts.ts';

export function scheduleGuards(call: GateCall, shared: ReturnType<typeof createGuards>): Guards {
  const { caller, access, runs, keys } = call;

  async function admit(scheduleId: string, start: Start, options?: { takesOver: true }): Promise<void> {
    if (isReservedId(scheduleId)) access.assertAdministrator(`name a schedule ${scheduleId}`);
    stampOrRefuse(call, caller, start, options);
    // Runs of two schedules with one workflow id would keep each other from starting.
    const rival = scheduleIdOfJob(start?.workflowId ?? '');
    if (rival !== scheduleId) await access.assertOnSchedule('use the workflow id of', CONTROL, rival).catch(ignoreNotFound);
  }

  return {
    async createSchedule(request, send) {
      await admit(request.scheduleId!, request.schedule?.action?.startWorkflow);
      return await shared.createSchedule(request, send);
    },
    async updateSchedule(request, send) {
      await admit(request.scheduleId!, request.schedule?.action?.startWorkflow, { takesOver: true });
      return await shared.updateSchedule(request, send);
    },
    patchSchedule: (request, send) =>
      shared.patchSchedule(request, async () => {
        const { unpause, triggerImmediately, backfillRequest } = request.patch ?? {};
        const { stamp } = unpause || triggerImmediately || backfillRequest?.length ? await runs.scheduled(request.scheduleId!) : {};
        if (stamp && !(await findAuthor(keys, stamp)))
          access.refuse(`run the schedule ${request.scheduleId}`, `${revokedKeyOf(stamp)}; ${HOW_TO_TAKE_OVER}`);
        return await send();
      }),
    async listSchedules(request, send) {
      for (;;) {
        const page = await shared.listSchedules(request, send);
        // Some clients take an empty page for the last.
        if (page.schedules.length > 0 || page.nextPageToken.length === 0) return page;
        request.nextPageToken = page.nextPageToken;
      }
    },
    async countSchedules({ query }, send) {
      if (isAdministrator(caller)) return await send();
      let count = 0;
      for await (const { scheduleId } of runs.client.schedule.list({ query: query ?? '' }))
        if (await access.seesSchedule(scheduleId)) count++;
      return { count: count as never }; // protobufjs encodes a number like a Long
    },
  };
}
