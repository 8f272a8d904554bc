import assert from 'node:assert/strict';
import type { Client } from '@temporalio/client';
import { scheduleOptions } from '../../../infra/temporal/job-schedules.ts';
import type { Clients } from './clients.ts';
import type { Load } from './load.ts';

const EVERY_MS = 30_000;
/** The runs after each `begin`, which outlast the recovery from a fault. Without an end, a slow cluster would get ever more work. */
const SLOTS = 10;

const nextSlot = (): number => Math.ceil((Date.now() + 2_000) / EVERY_MS);

async function runsOf({ workflow }: Client): Promise<Map<string, string[]>> {
  const runs = new Map<string, string[]>();
  for await (const { workflowId, status } of workflow.list({ query: "WorkflowId STARTS_WITH 'tick'" }))
    runs.set(workflowId, [...(runs.get(workflowId) ?? []), status.name]);
  return runs;
}

/** Schedules as `job apply` makes them, but with more runs than a cron expression can have, so that each fault covers one. */
export function scheduleLoad(clients: Clients): Load {
  /** The id of each slot's run. */
  const ids = new Map<number, string>();

  /** Adds a schedule for those of the next `count` slots that have none. */
  async function cover(count: number): Promise<void> {
    const first = nextSlot();
    const slots = Array.from({ length: count }, (_, index) => first + index).filter((slot) => !ids.has(slot));
    if (slots.length === 0) return;
    const [name, times] = [`tick${slots[0]}`, slots.map((slot) => new Date(slot * EVERY_MS))];
    const document = {
      name,
      schedule: { cron: '* * * * *', overlap: 'allow' },
      tasks: { tick: { run: { command: ['true'] }, instances: 1 } },
    };
    const spec = { intervals: [{ every: EVERY_MS }], startAt: times[0]!, endAt: times.at(-1)! };
    await clients.temporal(({ schedule }) =>
      schedule
        .create({ ...scheduleOptions(document), spec })
        .catch((error) => error.name === 'ScheduleAlreadyRunning' || Promise.reject(error)),
    );
    // A slot may have passed while Temporal did not answer.
    for (const [index, slot] of slots.entries())
      if (slot * EVERY_MS > Date.now()) ids.set(slot, `${name}-${times[index]!.toISOString().replace('.000', '')}`);
  }

  return {
    name: 'schedule',
    kind: 'workflows',
    begin: () => cover(SLOTS),
    async step() {
      const slot = nextSlot();
      await cover(1);
      const id = ids.get(slot);
      if (id === undefined) throw new Error('the schedule was created too late');
      await clients.temporal(({ workflow }) => workflow.getHandle(id).describe());
    },
    verify() {
      const due = [...ids].flatMap(([slot, id]) => (slot * EVERY_MS <= Date.now() ? id : []));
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
