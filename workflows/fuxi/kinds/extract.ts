/** An extract reads a table or query of a database. A large table gets several readers. */

import { formatBytes, quantity } from '../../../services/base/units.ts';
import { type ExtractProgram, READER_BYTES_MIN, sizeTaskOf } from '../../../services/fuxi/connections-contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedRun } from '../../../services/fuxi/core/job-master/job-run.ts';
import { jobActivities, PLAN_OPTIONS } from '../job-activities.ts';
import type { TaskMasters } from '../task-masters.ts';
import type { TaskKind } from './task-kind.ts';

const activities = jobActivities(PLAN_OPTIONS);

export const EXTRACT: TaskKind<ExtractProgram> = {
  begin: (run, masters, task) => (isLargeExtract(run, task) ? withReaders(run, masters, task) : task),
};

const isLargeExtract = ({ state }: PlannedRun, { name }: Task): boolean =>
  (state.reportOf(sizeTaskOf(name)).bytes ?? 0) >= 2 * READER_BYTES_MIN;

/** The readers share a snapshot that lives only as long as their connections, so they start and fail as a gang. */
async function withReaders(run: PlannedRun, masters: TaskMasters, task: Task): Promise<Task> {
  // The container that has measured the table holds a slot.
  masters.releaseContainers();
  await Promise.all(masters.pendingReleases);
  const { user, quotaGroup, priority } = run.job;
  const { name } = task;
  const bytes = run.state.reportOf(sizeTaskOf(name)).bytes!;
  const instances = await activities.sizeExtract.executeWithOptions({ summary: `plan ${name}: its instances` }, [
    { user, quotaGroup, priority, task: encodeTask(task), bytes },
  ]);
  run.state.note(
    name,
    'size',
    `the table has ${formatBytes(bytes)}, and the free slots and nodes allow ${quantity(instances, 'reader')}`,
    Date.now(),
  );
  run.addPlan({ tasks: { [name]: { ...run.planned.tasks[name]!, instances } } }, Date.now());
  return instances > 1 ? { ...task, gang: true } : task;
}
