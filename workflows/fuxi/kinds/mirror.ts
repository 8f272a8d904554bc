/** A mirror keeps the tables of a schema equal to those of a database. Its attempts write the changes, and the job's commit publishes them. */

import { workflowInfo } from '@temporalio/workflow';
import { joinNotes } from '../../../services/base/notes.ts';
import type { AttemptReport } from '../../../services/fuxi/batch-contract.ts';
import { sizeTaskOf } from '../../../services/fuxi/connections-contract.ts';
import type { Winners } from '../../../services/fuxi/contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { mirrorCursorOf } from '../../../services/fuxi/core/document/link-cursors.ts';
import { mirroredSchemas, seriesOf } from '../../../services/fuxi/core/document/row-changes.ts';
import type { PlannedRun } from '../../../services/fuxi/core/job-master/job-run.ts';
import { databasePath } from '../../../services/fuxi/core/job-master/task-origins.ts';
import { isFresh } from '../../../services/fuxi/core/reuse/skipping.ts';
import { winningAttempt } from '../../../services/fuxi/core/task-master/winners.ts';
import type { MirrorProgram } from '../../../services/fuxi/mirror-contract.ts';
import { stagingDirectory } from '../../../services/fuxi/tables-contract.ts';
import type { StagedWrites } from '../../../services/fuxi/writes-contract.ts';
import { PLAN_OPTIONS } from '../job-activities.ts';
import { runStep } from '../short-steps.ts';
import type { TaskMasters } from '../task-masters.ts';
import type { TaskKind, TaskOf } from './task-kind.ts';

const UNWATCHED = "it has only one slot or container, so it can't give way to a migration that waits for the table that it reads";

export const MIRROR: TaskKind<MirrorProgram> = {
  begin: beginMirror,
  finish: stageMirror,
  stagedWrites: stagedCopiesOf,
  cursor: ({ linkedJob }, { name, program }) => ({ ...mirrorCursorOf(linkedJob, program), task: name, attempt: 'given' }),
  lineage({ linkedJob }) {
    const schemas = mirroredSchemas(linkedJob);
    return schemas.length > 0 ? { mirrors: { job: seriesOf(linkedJob), schemas } } : {};
  },
};

/** The readers share a snapshot that lives only as long as their connections, so they start and fail as a gang. */
async function beginMirror(run: PlannedRun, masters: TaskMasters, task: TaskOf<MirrorProgram>): Promise<Task> {
  if (masters.holdsIdleContainers) masters.releaseContainers();
  await Promise.all(masters.pendingReleases);
  const { linkedJob } = run;
  const { name, program } = task;
  const request = {
    ...{ user: linkedJob.user, quotaGroup: linkedJob.quotaGroup, priority: run.state.priority, runId: workflowInfo().runId },
    ...{ task: encodeTask(task), cursor: mirrorCursorOf(linkedJob, program), job: seriesOf(linkedJob), isFresh: isFresh(linkedJob, name) },
    measuredBytes: run.state.reportOf(sizeTaskOf(name)).bytes,
  };
  const summary = `plan ${name}: its copies and instances`;
  const { instances, ...begun } = await runStep(PLAN_OPTIONS, (steps) => steps.beginMirror.executeWithOptions({ summary }, [request]));
  const planned = run.planned.tasks[name]!;
  run.addPlan({ tasks: { [name]: { ...planned, instances, ...joinNotes(planned, instances > 1 ? [] : [UNWATCHED]) } } }, Date.now());
  return { ...task, program: { ...program, ...begun }, ...(instances > 1 && { gang: true }) };
}

function stageMirror(run: PlannedRun, { name: task, program }: TaskOf<MirrorProgram>, winners: Winners): Promise<AttemptReport> {
  const loaded = run.state.loads().map(({ destination }) => destination.table);
  const request = { runId: workflowInfo().runId, task, program, attempt: winningAttempt(winners, 0), owner: run.job.user, loaded };
  return runStep(PLAN_OPTIONS, (steps) => steps.stageMirror.executeWithOptions({ summary: `list the changes of ${task}` }, [request]));
}

/** One load for each copy, in the order of the manifest. */
function stagedCopiesOf({ linkedJob, state }: PlannedRun, { name: task, program }: TaskOf<MirrorProgram>): StagedWrites {
  const compared = state.reportOf(task).mirrored!.map(({ source, key }) => ({
    task,
    mode: 'copy' as const,
    key,
    source: databasePath(linkedJob.quotaGroup, program.connection, source),
  }));
  const directory = stagingDirectory(workflowInfo().runId, task);
  return { compared, tables: [{ table: program.schema, rows: 0, directory }] };
}
