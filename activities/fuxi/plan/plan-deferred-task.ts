import { GenerationCache } from '../../../services/base/generation-cache.ts';
import { joinNotes, withoutNotes } from '../../../services/base/notes.ts';
import { decodeTask, type EncodedTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { shuffleBetween, type Task } from '../../../services/fuxi/core/document/job.ts';
import type { KeyStepRequest } from '../../../services/fuxi/core/plan/key-stages.ts';
import type { PlannedTask, TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import { FILES } from '../../../services/fuxi/core/record/compare.ts';
import type { KeptIndex, KeptScope } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { KeyedQueryHints } from '../../../services/fuxi/keyed-query-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure } from '../failures.ts';
import { withStagedTables } from '../inputs/resolve-task.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import type { Predecessors } from '../record/observe-task.ts';
import { examineTask } from '../record/observe-task.ts';
import { keptRunsOf, readIndexes } from '../reuse/kept-indexes.ts';
import { planOrSkip } from '../reuse/plan-or-skip.ts';
import { NO_FILES, readProgramFiles } from '../reuse/read-program-files.ts';
import { usableRuns } from '../reuse/stored-output.ts';
import type { JobSecrets } from '../run/read-rows.ts';
import type { FuxiServices } from '../services.ts';
import { withTrials } from '../trials/read-trials.ts';
import { planKeyStep } from './plan-by-key.ts';
import { planShuffle, type ShuffleWriter } from './plan-shuffle.ts';
import { planTask, type TaskToPlan } from './plan-task.ts';

const RUNS_CACHED = 8;

export interface DeferredTask {
  runId: string;
  task: EncodedTask;
  /** What `planJob` has planned for it. */
  deferred: PlannedTask;
  shuffleSources: ShuffleWriter[];
  tables: Record<string, TaskTable>;
  secrets: JobSecrets;
  shared?: SharedFiles;
  trials?: Job['readsTrials'];
  hints?: Pick<Task, 'isUnsized' | 'checks'> & Pick<TaskToPlan, 'isFresh' | 'hasPassedInAttempt'>;
  /** Asks for the next stages of a task with `cache.by`, which is planned already. */
  keyStep?: KeyStepRequest;
  keyed?: KeyedQueryHints;
  /** The task's SQL table must have its rows in their order. */
  keepsOrder?: boolean;
  /** Set if the task may be skipped. */
  kept?: KeptScope & Pick<Predecessors, 'ranIn'>;
}

async function programsOf({ pangu }: FuxiServices, task: Task, { programs }: PlannedTask, shared: SharedFiles): Promise<TaskPrograms> {
  const versions = programs ?? {};
  const files = FILES in versions ? await readProgramFiles(pangu, { programs: task.programs, inline: shared.inline }) : undefined;
  // Files other than the planned ones match no earlier run.
  return { versions, files: files && files.fingerprint() === versions[FILES] ? files : NO_FILES };
}

/** Plans a task whose predecessors are done. `planJob` has checked the submitter's rights. Idempotent. Failures: those of `planTask`. */
export function createPlanDeferredTask(published: FuxiServices) {
  // An index lists all tasks of its job, and is never wrong when it is out of date. So a run reads it once.
  const indexes = new GenerationCache<KeptIndex[]>(RUNS_CACHED);
  return ({
    runId,
    task: encoded,
    deferred,
    shuffleSources,
    tables,
    secrets,
    shared = {},
    trials,
    hints,
    keyStep,
    keyed,
    keepsOrder,
    kept,
  }: DeferredTask): Promise<TaskPlan> =>
    withHeartbeats(async () => {
      const task: Task = { ...decodeTask(encoded), isUnsized: hints?.isUnsized, checks: hints?.checks };
      const services = withStagedTables(withTrials(published, trials), runId, task);
      try {
        const programs = (): Promise<TaskPrograms> => programsOf(services, task, deferred, shared);
        const earlier = { tables, secrets };
        if (keyStep)
          return await planKeyStep(services, { ...keyStep, runId, task, planned: deferred, programs, kept: kept!, shared, earlier });
        // The records of a hash shuffle are already partitioned for the planned number of readers.
        const isFixed = shuffleSources.some((source) => shuffleBetween(source, task.name) === 'hash');
        const shuffleInstances =
          shuffleSources.length === 0 ? undefined : isFixed ? deferred.instances : await planShuffle(services, runId, task, shuffleSources);
        const request = { runId, task, ...hints, shuffleInstances, admitted: deferred.admitted, earlier };
        const plan = kept
          ? await planOrSkip(services, {
              ...request,
              examined: await examineTask(services, runId, task, await programs(), { tables, ranIn: kept.ranIn }),
              keptRuns: usableRuns(keptRunsOf(await indexes.orCompute(runId, () => readIndexes(services.pangu, kept)), task.name), {
                keepsOrder,
              }),
              isFresh: deferred.skipping!.isFresh,
              kept,
              keyed,
              saving: kept.saving && { ...kept.saving, shared },
            })
          : await planTask(services, request);
        const planned = plan.tasks[task.name]!;
        plan.tasks[task.name] = {
          ...planned,
          ...joinNotes(planned, withoutNotes(deferred, planned)),
          ...(deferred.programs ? { programs: deferred.programs } : {}),
          ...(deferred.inputRights && { inputRights: deferred.inputRights }),
          ...(deferred.bound ? { bound: deferred.bound } : {}),
        };
        return plan;
      } catch (error) {
        throw asJobFailure(error, `planning ${task.name}`);
      }
    });
}
