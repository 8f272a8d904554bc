/**
 * A child workflow that runs the TaskMaster of a large task, or of one shard (part) of it, to keep the job's history short. If the plan has stored
 * the instances' input sizes and locations in a Pangu file, it reads them first. Then it forwards signals to the TaskMaster, such as preemptions
 * (`giveBack`), a running batch's results so far (`partial`) and FuxiMaster's requests for a full exchange (`resync`).
 */

import { CancellationScope, getExternalWorkflowHandle, setCurrentDetails, setHandler, workflowInfo } from '@temporalio/workflow';
import { quantity } from '../../services/base/units.ts';
import { decodeTask, type EncodedTask } from '../../services/fuxi/core/document/encoding.ts';
import { taskDetails } from '../../services/fuxi/core/job-master/details.ts';
import { SHARDS_AT_ONCE } from '../../services/fuxi/core/plan/shards.ts';
import { progressIntervalMs } from '../../services/fuxi/core/task-master/progress.ts';
import type { TaskMaster } from '../../services/fuxi/core/task-master/task-master.ts';
import {
  containersLostSignal,
  controlSignal,
  giveBackSignal,
  grantSignal,
  inputsRepairedSignal,
  partialSignal,
  resyncSignal,
  type ShuffleLostSignal,
  shuffleLostSignal,
  taskProgressQuery,
  taskProgressSignal,
} from './messages.ts';
import { beginCountingTask } from './metrics.ts';
import { runStep } from './short-steps.ts';
import { logAndIgnore, TaskMasterRunner, type TaskMasterRunnerInput, type TaskOwner, type TaskRunResult } from './task-master-runner.ts';

const READ_OPTIONS = {
  startToCloseTimeout: '1 minute',
  heartbeatTimeout: '15 seconds',
  retry: { initialInterval: '200 milliseconds', maximumInterval: '5 seconds' },
} as const;

export async function fuxiTask(encoded: Omit<TaskMasterRunnerInput, 'task'> & { task: EncodedTask }): Promise<TaskRunResult> {
  const given = { ...encoded, task: decodeTask(encoded.task) };
  beginCountingTask();
  const { facts: inputsPath } = given.instances;
  const input = inputsPath === undefined ? given : await withInstanceInputs(given, inputsPath);
  const run = new TaskMasterRunner(input, new ParentJob(input));
  setHandler(grantSignal, (grant) => run.onGrant(grant));
  setHandler(containersLostSignal, (lost) => run.onContainersLost(lost));
  setHandler(giveBackSignal, (wanted) => run.onPreemption(wanted));
  setHandler(resyncSignal, ({ epoch }) => run.resync(epoch));
  setHandler(partialSignal, (partial) => run.onPartialResults(partial));
  setHandler(inputsRepairedSignal, (repaired) => run.onInputRepaired(repaired));
  setHandler(controlSignal, (control) => run.applyControls(control));
  setHandler(taskProgressQuery, () => run.master.progress);
  if (!input.keepsInstances) return run.main();
  return run.main().catch(async (error) => {
    const [{ parent }, { master, finished }] = [workflowInfo(), run];
    const report = { task: input.task.name, shard: input.shard, progress: { ...master.progress, running: 0 }, decisions: [], finished };
    await CancellationScope.nonCancellable(() =>
      getExternalWorkflowHandle(parent!.workflowId, parent!.runId).signal(taskProgressSignal, report).catch(logAndIgnore),
    );
    throw error;
  });
}

async function withInstanceInputs(input: TaskMasterRunnerInput, path: string): Promise<TaskMasterRunnerInput> {
  const { indexes } = input.instances;
  const summary = `sizes and locations of the input of ${quantity(indexes.length, 'instance')}`;
  const inputs = await runStep(READ_OPTIONS, (steps) => steps.readFacts.executeWithOptions({ summary }, [{ path, indexes }]));
  return { ...input, instances: { indexes, ...inputs } };
}

/** Signals the parent job. Temporal accepts 10,000 signals per workflow, so `report` throttles progress and returns when the next is due. */
class ParentJob implements TaskOwner {
  readonly #input: TaskMasterRunnerInput;
  #reportedAtMs: number;
  #lastReportJson = '';

  constructor(input: TaskMasterRunnerInput) {
    this.#input = input;
    // A task that ends within the first interval sends only its result.
    this.#reportedAtMs = Date.now();
  }

  report(master: TaskMaster, ended: boolean): number {
    const { parent } = workflowInfo();
    const { progress } = master;
    const { task, shard, shards = 1, reportPace = 1 } = this.#input;
    setCurrentDetails(taskDetails(task.name, progress));
    const counts = JSON.stringify(progress);
    const nothingNew = counts === this.#lastReportJson || (progress.containers === 0 && progress.waits === undefined);
    if (ended || !parent || nothingNew) return Number.POSITIVE_INFINITY;
    const nowMs = Date.now();
    const pace = Math.min(shards, SHARDS_AT_ONCE) * reportPace;
    const dueAtMs = this.#reportedAtMs + pace * progressIntervalMs(nowMs - (progress.startedAtMs ?? nowMs));
    if (nowMs < dueAtMs) return dueAtMs;
    this.#reportedAtMs = nowMs;
    this.#lastReportJson = counts;
    const report = { task: task.name, shard, progress: { ...progress }, decisions: master.takeNewDecisions() };
    void getExternalWorkflowHandle(parent.workflowId, parent.runId).signal(taskProgressSignal, report).catch(logAndIgnore);
    return Number.POSITIVE_INFINITY;
  }

  async shuffleLost(lost: Omit<ShuffleLostSignal, 'reader'>): Promise<void> {
    const { parent, workflowId } = workflowInfo();
    if (parent) await getExternalWorkflowHandle(parent.workflowId, parent.runId).signal(shuffleLostSignal, { ...lost, reader: workflowId });
  }
}
