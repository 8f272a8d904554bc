import { shuffleBetween, type Task } from '../../services/fuxi/core/job.ts';
import type { PlannedTask, TaskPlan, TaskTable } from '../../services/fuxi/core/planned-job.ts';
import { withHeartbeats } from '../heartbeats.ts';
import { asJobFailure } from './failures.ts';
import { planShuffle, type ShuffleWriter } from './plan-shuffle.ts';
import { planTask } from './plan-task.ts';
import type { JobSecrets } from './read-rows.ts';
import type { FuxiServices } from './services.ts';

interface DeferredTask {
  runId: string;
  task: Task;
  /** What `planJob` has planned for it. */
  deferred: PlannedTask;
  shuffleSources: ShuffleWriter[];
  tables: Record<string, TaskTable>;
  secrets: JobSecrets;
}

/** Plans a task whose predecessors are done. `planJob` has checked the submitter's rights. Idempotent. Failures: those of `planTask`. */
export function createPlanDeferredTask(services: FuxiServices) {
  return ({ runId, task, deferred, shuffleSources, tables, secrets }: DeferredTask): Promise<TaskPlan> =>
    withHeartbeats(async () => {
      try {
        // The records of a hash shuffle are already partitioned for the planned number of readers.
        const isFixed = shuffleSources.some((source) => shuffleBetween(source, task.name) === 'hash');
        const shuffleInstances =
          shuffleSources.length === 0 ? undefined : isFixed ? deferred.instances : await planShuffle(services, runId, task, shuffleSources);
        const plan = await planTask(services, { runId, task, shuffleInstances, earlier: { tables, secrets } });
        const planned = plan.tasks[task.name]!;
        const notes = [...(planned.notes ?? []), ...(deferred.notes ?? [])];
        plan.tasks[task.name] = {
          ...planned,
          ...(notes.length > 0 ? { notes } : {}),
          ...(deferred.bound ? { bound: deferred.bound } : {}),
        };
        return plan;
      } catch (error) {
        throw asJobFailure(error, `planning ${task.name}`);
      }
    });
}
