import { condition } from '@temporalio/workflow';
import { quantity } from '../../services/base/units.ts';
import { shuffleSourcesOf } from '../../services/fuxi/core/document/inputs.ts';
import type { PlannedRun } from '../../services/fuxi/core/job-master/job-run.ts';
import { RERUN_SHARD } from '../../services/fuxi/core/job-master/job-state.ts';
import { replaceWinners } from '../../services/fuxi/core/task-master/winners.ts';
import { inputOf } from './task-master-input.ts';
import type { TaskMasters } from './task-masters.ts';

/**
 * A finished task's shuffle output can be lost, which a reading task then reports. Only the affected instances run again, while the readers wait. A
 * report may be outdated, so it carries the number of repairs that its reader knew of (`generation`). Runs until it is cancelled or a repair fails,
 * and keeps each task's latest repair in `repairing`.
 */
export async function repairLoop(run: PlannedRun, masters: TaskMasters, repairing: Map<string, Promise<void>>): Promise<void> {
  let failure: unknown;
  for (;;) {
    await condition(() => run.lostOutputs.length > 0 || failure !== undefined);
    if (failure !== undefined) throw failure;
    const { task, instances, generation } = run.lostOutputs.shift()!;
    // Repairs of one task run in sequence, so that each skips what the previous one repaired. Different tasks run in parallel.
    const previousRepair = repairing.get(task) ?? Promise.resolve();
    const repair = previousRepair
      .then(() => repairTask(run, masters, task, instances, generation))
      .catch((error) => {
        failure ??= error;
      });
    repairing.set(task, repair);
  }
}

async function repairTask(run: PlannedRun, masters: TaskMasters, name: string, instances: number[], generation: number): Promise<void> {
  const task = run.job.tasks[name]!;
  const missing = run.state.stillLost(name, instances, generation);
  if (missing.length > 0) {
    const repair = ++run.repairs;
    run.state.note(
      name,
      'rerun',
      `${quantity(missing.length, 'output')} of ${name} can no longer be read (instances ${missing.slice(0, 10).join(', ')}${missing.length > 10 ? ', …' : ''}); these instances run again`,
      Date.now(),
    );
    // Start far above all earlier attempt numbers, so that no output path is used twice.
    const firstAttempt = repair * 1_000 + 1;
    // An instance of a gang can't run without the others.
    const rerun = task.gang ? [...Array(run.state.winners(name).instances).keys()] : missing;
    const { winners, used } = await masters.runInstances(run, task, rerun, {
      shard: RERUN_SHARD + repair,
      shards: 1,
      firstAttempt,
      suffix: `.again-${repair}`,
    });
    masters.releaseContainers();
    run.smallTables.delete(name);
    run.state.recordRepair(name, missing, replaceWinners(run.state.winners(name), winners, missing), used);
  }
  for (const running of masters.running) {
    const reader = run.job.tasks[running.task]!;
    if (!shuffleSourcesOf(reader).includes(name)) continue;
    await running.onInputRepaired({ input: inputOf(run, reader), generation: run.state.generation(name) });
  }
}
