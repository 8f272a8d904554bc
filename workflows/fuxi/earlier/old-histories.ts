/** The steps and rules in which the earlier versions differ among themselves. */
import { ApplicationFailure, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../../activities/index.ts';
import type { Winners } from '../../../services/fuxi/contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { publishedOutput } from '../../../services/fuxi/core/document/job.ts';
import { factsOfOldFailure } from '../../../services/fuxi/core/task-master/old-failure-messages.ts';
import { JOB_ACTIVITY_OPTIONS, type JobRun, PLAN_OPTIONS, tableOf } from '../job-run.ts';
import { runStep } from '../short-steps.ts';
import { has } from '../version.ts';

const { findLoadNotes } = proxyActivities<Activities>(PLAN_OPTIONS);

export const findsLoadNotesEarly = (): boolean => !has('job-version-7') && has('loads-have-notes');

export async function addLoadNotes(run: JobRun, { name, load }: Task, winners: Winners): Promise<void> {
  const request = { runId: workflowInfo().runId, table: tableOf(run, name, winners), destination: load! };
  const notes = await findLoadNotes.executeWithOptions({ summary: `compare the columns of ${name} with its SQL table` }, [request]);
  run.state.endNotes.push(...notes);
}

export async function compareLoads(run: JobRun): ReturnType<Activities['compareLoads']> {
  const loads = run.state.loads().map(({ task, destination }) => ({ table: tableOf(run, task), destination }));
  if (!has('compares-loads')) return loads.map(({ table }) => ({ task: table.task }));
  return runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.compareLoads({ runId: workflowInfo().runId, loads }));
}

/** Temporal may drop the result of a local activity if the job is cancelled meanwhile, so that a published job ends as cancelled. */
export const publishesLocally = (): boolean => has('short-steps') && !has('publishing-is-recorded');

export const publishLocally: Activities['publishJob'] = (request) =>
  runStep(JOB_ACTIVITY_OPTIONS, (steps) => steps.publishJob(request), { takesTurn: false });

export const mentionsKeptOutput = (failure: Error): boolean =>
  failure instanceof ApplicationFailure && factsOfOldFailure(failure.message).isKeptOutputLost === true && !has('typed-failures');

/** Whether a worker of version 0.1 would plan or publish this job wrongly. */
export const needsCurrentWorker = ({ files, fresh, tasks }: Job): boolean =>
  (files ?? fresh) !== undefined ||
  Object.values(tasks).some((task) => {
    const { tables, fileInputs, load, forEach, needs, when, secrets, bind, mayFail, isResult, checksOf, program } = encodeTask(task);
    const { overwrite, ending } = publishedOutput(task) ?? {};
    const fields = [tables, load, forEach, needs, when, secrets, bind, mayFail, isResult, checksOf, ending, fileInputs];
    return fields.some((field) => field !== undefined) || overwrite === 'parts' || 'function' in program || 'stdout' in program;
  });

/** The retry of a run that has failed after publishing has nothing to prepare. */
export const preparesTables = ({ state, planned }: JobRun): boolean =>
  has('job-version-7') && state.loads().length > 0 && !planned!.finished?.isPublished;
