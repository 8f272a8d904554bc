import { workflowInfo } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { formatBytes, quantity } from '../../services/base/units.ts';
import { type ExportProgram, type Publication, READER_BYTES_MIN, sizeTaskOf } from '../../services/fuxi/connections-contract.ts';
import { encodeTask } from '../../services/fuxi/core/document/encoding.ts';
import { isExport, outputModeOf, type Task } from '../../services/fuxi/core/document/job.ts';
import { mirrorCursorOf } from '../../services/fuxi/core/document/link-cursors.ts';
import { batchOf, seriesOf } from '../../services/fuxi/core/document/row-changes.ts';
import { upstreamOf } from '../../services/fuxi/core/document/task-graph.ts';
import type { ExportTask } from '../../services/fuxi/core/plan/export-groups.ts';
import { winningAttempt } from '../../services/fuxi/core/task-master/winners.ts';
import type { JobResult } from '../../services/fuxi/progress-contract.ts';
import { jobActivities } from './job-activities.ts';
import { type JobRun, PLAN_OPTIONS } from './job-run.ts';
import type { TaskMasters } from './task-masters.ts';

/** What the workflow decides for the tasks that read or write outside: the readers of a large table, and the identity of an export. */
const activities = jobActivities(PLAN_OPTIONS);

export const isLargeExtract = ({ state }: JobRun, { name }: Task): boolean =>
  (state.reportOf(sizeTaskOf(name)).bytes ?? 0) >= 2 * READER_BYTES_MIN;

/** The readers share a snapshot that lives only as long as their connections, so they start and fail as a gang. */
export async function withReaders(run: JobRun, masters: TaskMasters, task: Task): Promise<Task> {
  // The container that has measured the table holds a slot.
  masters.releaseContainers();
  await Promise.all(masters.pendingReleases);
  const [{ user, quotaGroup, priority }, { name }] = [run.job, task];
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
  run.addPlan({ tasks: { [name]: { ...run.planned!.tasks[name]!, instances } } });
  return instances > 1 ? { ...task, gang: true } : task;
}

export function withPublication(run: JobRun, task: Task): Task {
  const { program } = task;
  if (!isExport(program) || program.targets) return task;
  return { ...task, program: { ...program, run: exportRunOf(run, { ...task, program }, run.publication!) } };
}

export function exportRunOf({ linkedJob, state }: JobRun, task: ExportTask, publication: Publication): NonNullable<ExportProgram['run']> {
  const [{ name }, mode] = [task, outputModeOf(task)];
  const batch = mode === 'replace' ? undefined : batchOf(linkedJob, name);
  const scope = batch ?? (mode === 'append' ? publication.runId : seriesOf(linkedJob));
  const isIncremental = upstreamOf(linkedJob.tasks, name).some((source) => state.reportOf(source.name).isIncremental);
  return { scope, publication, isIncremental };
}

/** The part of a job's result that has the answers of the sources of mirrors. */
export function probesOf({ job, state }: JobRun): Pick<JobResult, 'probes'> {
  const probes = Object.values(job.tasks).filter(({ program }) => program.kind === 'probe' && program.mirror);
  return probes.length > 0 ? { probes: Object.fromEntries(probes.map(({ name }) => [name, state.reportOf(name)])) } : {};
}

type FinishedCursor = Parameters<Activities['moveCursor']>[0]['cursor'];

export const cursorsOf = ({ linkedJob, state }: JobRun): FinishedCursor[] =>
  Object.values(linkedJob.tasks).flatMap(({ name, cursor, program }): FinishedCursor[] => {
    if (program.kind === 'mirror') return [{ ...mirrorCursorOf(linkedJob, program), task: name, attempt: 'given' }];
    return cursor ? [{ ...cursor, task: name, attempt: winningAttempt(state.winners(name), 0) }] : [];
  });

export async function moveExportedCursors(run: JobRun): Promise<void> {
  for (const cursor of cursorsOf(run).filter(({ isExported }) => isExported))
    await activities.moveCursor.executeWithOptions({ summary: `move the cursor of ${cursor.task}` }, [
      { runId: workflowInfo().runId, publishedBy: run.publication!.runId, cursor },
    ]);
}
