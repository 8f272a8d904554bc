/** Plans and repairs can't know the tables of a task whose run alone shows them. Those of its last published run stand in. */

import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { asInputs, sqlSource } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { lastRunCursorOf } from '../../../services/fuxi/core/kinds/program-facts.ts';
import { type LastRuns, lastRunKeyOf } from '../../../services/fuxi/cursors-contract.ts';
import { type FuxiServices, TASKS_AT_ONCE } from '../services.ts';

/** Never run or hash the result, since its tasks are not those of the document. */
export async function withLastRunData({ sqlTables }: Pick<FuxiServices, 'sqlTables'>, job: Job): Promise<Job> {
  const tasks = await mapInParallel(Object.values(job.tasks), TASKS_AT_ONCE, async (task): Promise<Task> => {
    const cursor = lastRunCursorOf(task.program);
    const value = cursor && (await sqlTables.readCursor(cursor)).value;
    const last = value ? (JSON.parse(value) as LastRuns).lastRuns[lastRunKeyOf(job, task.name)] : undefined;
    if (!last) return task;
    const read = Object.fromEntries([...last.reads, ...last.history].map((sqlTable) => [`last/${sqlTable}`, sqlSource({ sqlTable })]));
    return { ...task, inputs: { ...task.inputs, ...asInputs(read) }, lastRun: last };
  });
  return { ...job, tasks: Object.fromEntries(tasks.map((task) => [task.name, task])) };
}
