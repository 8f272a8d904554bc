/** Finds the schedules that a revocation stops: those that were last saved with the key (infra/gate/end-revoked-work.ts pauses them). */
import type { Client } from '@temporalio/client';
import { messageOf } from '../../../services/base/errors.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { quantity } from '../../../services/base/units.ts';
import { readRevocations } from '../../../services/zhongkui/client.ts';
import type { Stamp } from '../../../workflows/rights/stamp.ts';
import { withOss } from '../../connect/oss.ts';
import { type NuwaOptions, withNuwa } from '../nuwa/nuwa-verb.ts';

const SCHEDULES_AT_ONCE = 8;
/** Shorter than other commands wait for Temporal, because the user still waits to hear that the key is revoked. */
const CONNECT_MS_MAX = 3_000;
const SEARCH_MS_MAX = 30_000;
const TAKE_OVER = 'To take one over, resume it with your own key: feitian job schedules resume NAME';

interface StoppedSchedule {
  scheduleId: string;
  /** Absent if it is not the schedule of a job. */
  job?: string | undefined;
}

interface SavedSchedule extends StoppedSchedule {
  stamp: Stamp;
}

/** `schedules` is null if they could not be read. */
export type StoppedSchedules = { schedules: StoppedSchedule[]; takeOver?: string } | { schedules: null; whyUnknown: string };

export const stoppedByAccessKey = (dir: string, accessKeyId: string): Promise<StoppedSchedules> =>
  findStopped(dir, async (saved) => saved.filter(({ stamp }) => stamp.accessKeyId === accessKeyId));

/** @param revoked fingerprints and token ids. The keys that they have replaced, and the access keys that were made with them, end too. */
export const stoppedByKeys = (options: NuwaOptions, revoked: readonly string[]): Promise<StoppedSchedules> =>
  findStopped(options.dir, async (saved) => {
    const revocations = await withNuwa(options, (nuwa) => readRevocations(nuwa, AbortSignal.timeout(SEARCH_MS_MAX)));
    const ofAccessKeys = saved.some(({ stamp }) => stamp.accessKeyId) ? await readAccessKeyOrigins(options.dir) : {};
    return saved.filter(({ stamp: { grant, accessKeyId = '' } }) => {
      const { revocableBy } = revocations.check(grant?.revocableBy ?? ofAccessKeys[accessKeyId] ?? []);
      return revocableBy.some((id) => revoked.includes(id));
    });
  });

async function readAccessKeyOrigins(dir: string): Promise<Record<string, string[]>> {
  const { revocableBy } = await withOss(dir, (oss) => oss.keys({}));
  return revocableBy;
}

/** Never rejects, because the key is already revoked. */
async function findStopped(dir: string, select: (saved: SavedSchedule[]) => Promise<SavedSchedule[]>): Promise<StoppedSchedules> {
  try {
    const saved = await readSavedSchedules(dir);
    const stopped = saved.length > 0 ? await select(saved) : [];
    const schedules = stopped.map(({ scheduleId, job }) => ({ scheduleId, job }));
    return schedules.length > 0 ? { schedules, takeOver: TAKE_OVER } : { schedules };
  } catch (error) {
    return { schedules: null, whyUnknown: messageOf(error) };
  }
}

/** Leaves out the schedules that no gate has stamped, which depend on no key. */
async function readSavedSchedules(dir: string): Promise<SavedSchedule[]> {
  // Imported lazily, so that the other verbs of `feitian key` don't load Temporal's client.
  const { withTemporal } = await import('../../connect/temporal.ts');
  const { RunFinder } = await import('../../temporal/find-runs.ts');
  const { jobNameOfSchedule } = await import('../../temporal/job-schedules.ts');
  const { ignoreNotFound } = await import('../../temporal/workflow-access.ts');
  const read = (client: Client): Promise<SavedSchedule[]> =>
    client.withDeadline(Date.now() + SEARCH_MS_MAX, async () => {
      const ids: string[] = [];
      for await (const { scheduleId } of client.schedule.list()) ids.push(scheduleId);
      const runs = new RunFinder(client);
      const found = await mapInParallel(ids.sort(), SCHEDULES_AT_ONCE, async (scheduleId) => {
        const run = await runs.scheduled(scheduleId).catch(ignoreNotFound);
        return run?.stamp ? [{ scheduleId, job: jobNameOfSchedule({ scheduleId, workflowType: run.type }), stamp: run.stamp }] : [];
      });
      return found.flat();
    });
  return withTemporal(dir, read, CONNECT_MS_MAX);
}

export function describeStopped(stopped: StoppedSchedules): string[] {
  if (stopped.schedules === null)
    return [`It is not known which schedules this stops: ${stopped.whyUnknown}. To see them later: feitian job schedules`];
  const { schedules } = stopped;
  if (schedules.length === 0) return [];
  const names = schedules.map(({ scheduleId, job }) => `  ${job ?? scheduleId}`);
  return [`This stops ${quantity(schedules.length, 'schedule')}:`, ...names, TAKE_OVER];
}
