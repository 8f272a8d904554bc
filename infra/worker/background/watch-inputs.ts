/**
 * A loop of each worker: starts `fuxiTrigger` for the jobs whose watched inputs have changed. Such a job has a Temporal Schedule without times, so it
 * is listed, paused, removed and restored like any other. Polling here leaves no workflows behind while nothing changes.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { ApplicationFailure, type Client, WorkflowClient } from '@temporalio/client';
import { findChange, inputsOfViews, type WatchServices, watchedJobs } from '../../../activities/fuxi/schedule/watch-inputs.ts';
import { systemClock } from '../../../services/base/clock.ts';
import { messageOf } from '../../../services/base/errors.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { isOutsidePath } from '../../../services/datasets/core/outside-path.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { fileAccessesOf } from '../../../services/fuxi/core/document/submission.ts';
import { onChangeOf, watchedInputs } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import { FUXI_TRIGGER, triggerId } from '../../../services/fuxi/trigger-contract.ts';
import type { LineageReader } from '../../../services/lineage/client.ts';
import { watchProblem } from '../../../services/repair/core/watch-problem.ts';
import { CANNOT_WATCH, findSchedule, type JobSchedule, jobNameOfSchedule, scheduleHandle } from '../../temporal/job-schedules.ts';
import { hasEnded, runStatus } from '../../temporal/running-workflows.ts';

const POLL_MS = 3_000;
/** The pause after a round is at least this many times its duration, so that large inputs do not keep a worker busy. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 60_000;
/** Providers charge for each listing of a bucket. */
const BUCKET_POLL_MS = 15_000;

interface Watcher {
  services: WatchServices;
  lineage: LineageReader;
  client: Client;
  log: Logger;
}

export function startWatchingInputs(watcher: Watcher): Loop {
  const { client, log } = watcher;
  // The jobs that watch a connection's bucket are checked beside the rounds, so that a slow bucket holds up no other job.
  const inBackground = new Set<string>();
  const round = async (signal: AbortSignal): Promise<number> => {
    const startMs = performance.now();
    for await (const { scheduleId, action, state, info } of client.schedule.list()) {
      const name = jobNameOfSchedule({ scheduleId, workflowType: action?.workflowType ?? '' });
      if (name === undefined || state.paused || info.nextActionTimes.length > 0 || signal.aborted || inBackground.has(name)) continue;
      const warn = (error: unknown): void => log.warn({ job: name, error: messageOf(error) }, 'job.watch-failed');
      const schedule = await findSchedule(client, name).catch(warn);
      if (!schedule) continue;
      const checking = checkJob(watcher, name, schedule).catch(warn);
      if (mayWatchBucket(schedule)) {
        inBackground.add(name);
        void withPause(checking).then(() => inBackground.delete(name));
      } else await checking;
    }
    return Math.min(PAUSE_MS_MAX, Math.max(POLL_MS, PAUSE_FACTOR * (performance.now() - startMs)));
  };
  // All errors count as transient, because an outage of Temporal has its own alert.
  return startLoop({ name: 'job.watch-inputs', intervalMs: POLL_MS, isTransient: () => true, clock: systemClock, log, round });
}

function mayWatchBucket({ document }: JobSchedule): boolean {
  if (onChangeOf(document) !== true) return false;
  const parsed = parseJob({ ...document, date: '2000-01-01' });
  return parsed.ok && fileAccessesOf(parsed.job).some(({ path }) => isOutsidePath(path));
}

async function withPause(checking: Promise<void>): Promise<void> {
  const startMs = performance.now();
  await checking;
  await delay(Math.max(BUCKET_POLL_MS, PAUSE_FACTOR * (performance.now() - startMs)), undefined, { ref: false });
}

const isIdle = (schedule: JobSchedule | undefined): schedule is JobSchedule =>
  schedule !== undefined && !schedule.described.state.paused && schedule.described.info.runningActions.length === 0;

/** The headers have the gate's stamp, without which the job would get the cluster's rights. */
function withHeadersOf({ described }: JobSchedule, { connection, options: { namespace } }: Client): WorkflowClient {
  const headers = described.raw.schedule?.action?.startWorkflow?.header?.fields ?? {};
  return new WorkflowClient({ connection, namespace, interceptors: [{ startWithDetails: (input, next) => next({ ...input, headers }) }] });
}

async function checkJob({ services, lineage, client }: Watcher, name: string, schedule: JobSchedule): Promise<void> {
  if (!isIdle(schedule) || !onChangeOf(schedule.document) || !hasEnded(await runStatus(client, triggerId(name)))) return;
  const { document, described } = schedule;
  const pause = (why: string): Promise<void> => scheduleHandle(client, name).pause(CANNOT_WATCH + why);
  try {
    const jobs = await watchedJobs(services, document);
    if (!(await findChange(services, document, jobs))) return;
    const { records } = document.pipeline ? await lineage.recordsOfJob({ job: name, quotaGroup: jobs[0]!.quotaGroup }) : { records: [] };
    const inputs = await inputsOfViews(
      services,
      jobs.flatMap((job) => watchedInputs(document, job)),
    );
    const problem = watchProblem(document, jobs, { inputs, outputs: records.map(({ output }) => output) });
    if (problem) return await pause(problem);
    // The schedule may have been paused while the inputs were listed.
    if (!isIdle(await findSchedule(client, name))) return;
    await withHeadersOf(schedule, client).start(FUXI_TRIGGER, {
      workflowId: triggerId(name),
      workflowIdConflictPolicy: 'USE_EXISTING',
      taskQueue: FEITIAN_QUEUE,
      args: [document],
      memo: described.action.memo ?? {},
      staticSummary: `run ${name} for a new version of its input`,
    });
  } catch (error) {
    if (!(error instanceof ApplicationFailure && error.nonRetryable)) throw error;
    await pause(error.message);
  }
}
