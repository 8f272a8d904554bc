/** A repair must correct each wrong day or name it, and must never make a past day from the present state of its input. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@temporalio/client';
import { requestPlan, startAlone } from '../../../infra/operations/backfills.ts';
import {
  type Backfill,
  type BackfillPlan,
  backfilledJobId,
  FUXI_REPAIR,
  REPAIRED_STATES,
  repairOf,
} from '../../../services/fuxi/backfill-contract.ts';
import { dateOf, documentOf, nameOf, scheduledTime, taskOf } from './document.ts';
import { batchOf, linesOf } from './model.ts';
import { childIdsOf, isPublished, type PlayedJob } from './played-job.ts';
import type { MonthEvent } from './scenario.ts';

interface Context {
  client: Client;
  jobs: PlayedJob[];
  say(line: string): void;
}

const keepsDays = ({ shape }: PlayedJob) => shape.mode === 'partition' || shape.mode === 'append';
const readsPresent = ({ shape, upstream }: PlayedJob) => shape.reads !== 'files' && upstream?.shape.mode !== 'partition';
const lastRunOf = (job: PlayedJob, date: string) => job.runs.findLast((run) => run.date === date && isPublished(run) && !run.isUndone);

export async function repair(context: Context, { day, job: index, downstream, forces }: MonthEvent & { kind: 'repair' }): Promise<void> {
  const job = context.jobs[index]!;
  const dates = [day - 2, day - 1].filter((each) => each >= 0).map(dateOf);
  if (dates.length === 0) return;
  const wrong = [];
  for (const date of dates) {
    const [made, right] = [lastRunOf(job, date)?.load, (await job.prepare(date)).load];
    if (keepsDays(job) && !readsPresent(job) && right && !isDeepStrictEqual(made && linesOf(made.rows), linesOf(right.rows)))
      wrong.push(date);
  }
  const plan = await repairAsAdvised(context, job, { from: dates[0], to: dates.at(-1), only: [...REPAIRED_STATES], downstream });
  if (!plan) return;
  const { runs, notes } = plan;
  for (const date of dates) {
    const note = notes.find((each) => each.startsWith(`${nameOf(job)} ${date} is left out`));
    const isPlanned = runs.some((run) => run.job === nameOf(job) && run.period === date);
    assert(note || isPlanned || !wrong.includes(date), `the repair neither runs nor names ${date}`);
    if (!forces || !note?.includes(`feitian job backfill ${nameOf(job)} --from ${date} --to ${date}`)) continue;
    for (const target of note.includes('delete those rows') ? job.targets : []) {
      await target.deleteBatches(date);
      job.damagedAt[target.side] = job.runs.length;
    }
    await backfill(context, job, { dates: [scheduledTime(date)] });
  }
}

/** A repair is refused if it would leave an older day's rows in a table. Undefined if the advised repair can't run either. */
async function repairAsAdvised(context: Context, job: PlayedJob, options: Partial<Backfill>): Promise<BackfillPlan | undefined> {
  for (let advised: string | undefined; ; )
    try {
      return await backfill(context, job, options);
    } catch (error) {
      const { message } = error as Error;
      if (!message.includes("can't run again to restore that")) throw error;
      context.say(`  refused: ${message}`);
      const [command, name, date] = /feitian job backfill (\S+) --from (\S+) .* --only failed,missing/.exec(message) ?? [];
      const other = context.jobs.find((each) => nameOf(each) === name);
      if (!other || command === advised) return undefined;
      advised = command;
      await repairAsAdvised(context, other, { from: date, to: date, only: ['failed', 'missing'] });
    }
}

async function backfill({ client, jobs, say }: Context, root: PlayedJob, options: Partial<Backfill>) {
  const request = { ...options, job: documentOf(root), atOnce: 1 };
  const plan = await requestPlan(client, request);
  for (const line of [...plan.runs.map(({ job, period, why }) => `${job} ${period}: ${why}`), ...plan.notes]) say(`  plan: ${line}`);
  if (plan.runs.length === 0) return plan;
  const started = await startAlone(client, FUXI_REPAIR, nameOf(root), repairOf(request, plan));
  await started.result().catch(() => {});

  for (const [workflowId] of await childIdsOf(started)) {
    const {
      job: name,
      period: date,
      keepsRows,
      checksSteps,
      without,
    } = plan.runs.find(({ job, date }) => backfilledJobId(job, date) === workflowId)!;
    const job = jobs.find((each) => nameOf(each) === name)!;
    const isHistory = options.only && keepsDays(job) && readsPresent(job);
    const run = await job.prepare(date, { input: isHistory ? lastRunOf(job, date)?.input : undefined });
    // The day is corrected, so the rows of the schedule's earlier parameter go. A repair never adds to a day, whatever the job was called.
    for (const parameter of [false, true])
      for (const jobName of options.only ? [false, true] : [job.code.jobName])
        run.load?.replaces.push(batchOf(date, { parameter, jobName }));
    const ended = await job.awaitEnd(run, client.workflow.getHandle(workflowId));
    // Only its mirror has run, so its checks are silent and its tables must stay as they are.
    if (without?.includes(taskOf(job)) && !ended.failure) continue;
    job.judge(ended, ...(keepsRows && run.load?.rows.length === 0 ? ['InputNotFound'] : []), ...(checksSteps ? ['InvalidBackfill'] : []));
    job.record(ended);
  }
  for (const job of jobs) await job.compare();
  return plan;
}
