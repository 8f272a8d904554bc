/** The steps before and after the attempts of a mirror. */

import { workflowInfo } from '@temporalio/workflow';
import { joinNotes } from '../../services/base/notes.ts';
import type { AttemptReport } from '../../services/fuxi/batch-contract.ts';
import { sizeTaskOf } from '../../services/fuxi/connections-contract.ts';
import type { Winners } from '../../services/fuxi/contract.ts';
import { encodeTask } from '../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../services/fuxi/core/document/job.ts';
import { mirrorCursorOf } from '../../services/fuxi/core/document/link-cursors.ts';
import { seriesOf } from '../../services/fuxi/core/document/row-changes.ts';
import { databasePath } from '../../services/fuxi/core/job-master/task-origins.ts';
import { isFresh } from '../../services/fuxi/core/reuse/skipping.ts';
import { winningAttempt } from '../../services/fuxi/core/task-master/winners.ts';
import { type MirrorProgram, mirrorDirectory } from '../../services/fuxi/mirror-contract.ts';
import type { LoadedTable } from '../../services/fuxi/tables-contract.ts';
import type { ComparedLoads } from './job-loads.ts';
import { type JobRun, PLAN_OPTIONS } from './job-run.ts';
import { runStep } from './short-steps.ts';
import type { TaskMasters } from './task-masters.ts';

const UNWATCHED = "it has only one slot or container, so it can't give way to a migration that waits for the table that it reads";

/** The readers share a snapshot that lives only as long as their connections, so they start and fail as a gang. */
export async function beginMirror(run: JobRun, masters: TaskMasters, task: Task, program: MirrorProgram): Promise<Task> {
  if (masters.holdsIdleContainers) masters.releaseContainers();
  await Promise.all(masters.pendingReleases);
  const [{ linkedJob }, { name }] = [run, task];
  const request = {
    ...{ user: linkedJob.user, quotaGroup: linkedJob.quotaGroup, priority: run.state.priority, runId: workflowInfo().runId },
    ...{ task: encodeTask(task), cursor: mirrorCursorOf(linkedJob, program), job: seriesOf(linkedJob), isFresh: isFresh(linkedJob, name) },
    measuredBytes: run.state.reportOf(sizeTaskOf(name)).bytes,
  };
  const summary = `plan ${name}: its copies and instances`;
  const { instances, ...begun } = await runStep(PLAN_OPTIONS, (steps) => steps.beginMirror.executeWithOptions({ summary }, [request]));
  const planned = run.planned!.tasks[name]!;
  run.addPlan({ tasks: { [name]: { ...planned, instances, ...joinNotes(planned, instances > 1 ? [] : [UNWATCHED]) } } });
  return { ...task, program: { ...program, ...begun }, ...(instances > 1 && { gang: true }) };
}

export function stageMirror(run: JobRun, task: string, program: MirrorProgram, winners: Winners): Promise<AttemptReport> {
  const loaded = run.state.loads().map(({ destination }) => destination.table);
  const request = { runId: workflowInfo().runId, task, program, attempt: winningAttempt(winners, 0), owner: run.job.user, loaded };
  return runStep(PLAN_OPTIONS, (steps) => steps.stageMirror.executeWithOptions({ summary: `list the changes of ${task}` }, [request]));
}

/** For the publication: one load for each copy, in the order of the manifests. */
export function mirrorLoadsOf({ linkedJob: { tasks, quotaGroup }, state }: JobRun): [ComparedLoads, LoadedTable[]] {
  const [compared, tables]: [ComparedLoads, LoadedTable[]] = [[], []];
  for (const { name: task, program } of Object.values(tasks)) {
    if (program.kind !== 'mirror') continue;
    for (const { source, key } of state.reportOf(task).mirrored!)
      compared.push({ task, mode: 'copy', key, source: databasePath(quotaGroup, program.connection, source) });
    tables.push({ table: program.schema, rows: 0, directory: mirrorDirectory(workflowInfo().runId, task), isMirror: true });
  }
  return [compared, tables];
}
