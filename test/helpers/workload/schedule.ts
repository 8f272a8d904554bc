import assert from 'node:assert/strict';
import type { Client } from '@temporalio/client';
import { scheduleOptions } from '../../../infra/temporal/job-schedules.ts';
import type { Clients } from './clients.ts';
import type { Load } from './load.ts';

const EVERY_MS = 30_000;
const DOCUMENT = {
  name: 'tick',
  schedule: { cron: '* * * * *', overlap: 'allow' },
  tasks: { tick: { run: { command: ['true'] }, instances: 1 } },
};

const idOf = (slot: number): string => `tick-${new Date(slot * EVERY_MS).toISOString().replace('.000', '')}`;
const nextSlot = (): number => Math.ceil(Date.now() / EVERY_MS);

async function runsOf({ workflow }: Client): Promise<Map<string, string[]>> {
  const runs = new Map<string, string[]>();
  for await (const { workflowId, status } of workflow.list({ query: "TemporalScheduledById = 'job-tick'" }))
    runs.set(workflowId, [...(runs.get(workflowId) ?? []), status.name]);
  return runs;
}

/** The schedule that `job apply` makes, but with more runs than a cron expression can have, so that each fault covers one. */
export async function scheduleLoad(clients: Clients): Promise<Load> {
  await clients.temporal(({ schedule }) =>
    schedule
      .create({ ...scheduleOptions(DOCUMENT), spec: { intervals: [{ every: EVERY_MS }] } })
      .catch((error) => error.name === 'ScheduleAlreadyRunning' || Promise.reject(error)),
  );
  const firstSlot = Math.ceil((Date.now() + 2_000) / EVERY_MS);
  return {
    name: 'schedule',
    kind: 'workflows',
    async step() {
      const id = idOf(Math.max(firstSlot, nextSlot()));
      await clients.temporal(({ workflow }) => workflow.getHandle(id).describe());
    },
    verify() {
      const due = Array.from({ length: nextSlot() - firstSlot }, (_, index) => idOf(firstSlot + index));
      return clients.temporal(async (client) => {
        const runs = await runsOf(client);
        for (const id of due) {
          const statuses = runs.get(id);
          if (!statuses || statuses.includes('RUNNING')) throw new Error(`${id} is ${statuses ?? 'missing'}`);
          assert.deepEqual({ id, statuses }, { id, statuses: ['COMPLETED'] });
        }
        return due.length;
      });
    },
  };
}
