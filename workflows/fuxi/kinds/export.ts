/** An export writes a task's rows outside. The job checks all targets before it publishes, and writes those in databases together afterwards. */

import { ApplicationFailure, workflowInfo } from '@temporalio/workflow';
import { asWarnings } from '../../../services/base/notes.ts';
import { isAppend, isMerge } from '../../../services/base/output-mode.ts';
import type { DatabaseExport } from '../../../services/connections/database-contract.ts';
import type { Publication } from '../../../services/fuxi/connections-contract.ts';
import { type ExportProgram, exportTargetOf } from '../../../services/fuxi/connections-contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import { isExport, isExtract, outputModeOf, type Task } from '../../../services/fuxi/core/document/job.ts';
import { batchOf, seriesOf, supersededBatches } from '../../../services/fuxi/core/document/row-changes.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import type { PlannedRun } from '../../../services/fuxi/core/job-master/job-run.ts';
import { describeExport } from '../../../services/fuxi/core/kinds/export.ts';
import { dryRunOf, type ExportTask, exportGroupsOf, groupTaskOf, isToDatabase } from '../../../services/fuxi/core/plan/export-groups.ts';
import { noProgress } from '../../../services/fuxi/core/task-master/progress.ts';
import { keyCollationsOf } from '../run-write.ts';
import type { RunTasks, TaskKind } from './task-kind.ts';

export const EXPORT: TaskKind<ExportProgram> = {
  begin: (run, _masters, task) => withPublication(run, task),
  beforePublishing: checkExports,
  afterPublishing: exportToDatabases,
};

function withPublication(run: PlannedRun, task: Task): Task {
  const { program } = task;
  if (!isExport(program) || program.targets) return task;
  return { ...task, program: { ...program, run: exportRunOf(run, { ...task, program }, run.publication!) } };
}

function exportRunOf({ linkedJob, state }: PlannedRun, task: ExportTask, publication: Publication): NonNullable<ExportProgram['run']> {
  const { name } = task;
  const mode = outputModeOf(task);
  const batch = mode === 'replace' ? undefined : batchOf(linkedJob, name);
  const scope = batch ?? (mode === 'append' ? publication.runId : seriesOf(linkedJob));
  const isIncremental = upstreamOf(linkedJob.tasks, name).some((source) => state.reportOf(source.name).isIncremental);
  return { scope, publication, isIncremental };
}

const groupsToCheck = ({ linkedJob, planned }: PlannedRun): ExportTask[][] =>
  planned.finished?.isPublished ? [] : exportGroupsOf(linkedJob);

/** Whether the export is still to be written in the transaction of its group. */
const isDue = ({ state }: PlannedRun, task: ExportTask): boolean => isToDatabase(task) && !state.isFinished(task.name);

/** Failures: those of an export, and Conflict if a target needs all rows. The job then starts again without the cursors of that target. */
async function checkExports(run: PlannedRun, runTasks: RunTasks): Promise<void> {
  const { linkedJob, state } = run;
  const groups = groupsToCheck(run);
  if (groups.length === 0) return;
  // The job will publish after every export that the check can see.
  const publication = { runId: workflowInfo().runId, atMs: Number.MAX_SAFE_INTEGER };
  const checks = groups.map((group) => dryRunOf(taskOf(run, group, publication)));
  for (const [i, check] of checks.entries()) addStage(run, groups[i]![0]!, check);
  try {
    await runTasks(checks);
  } catch (error) {
    // A retry publishes after the runs that have come meanwhile, and its old snapshot would set their rows back.
    const sources = groups.flat().flatMap(({ name }) => upstreamOf(linkedJob.tasks, name));
    run.staleTasks = sources.flatMap(({ name, program }) => (isExtract(program) ? name : []));
    throw error;
  }
  warnOfSharedDatabases(run, checks);
  const incomplete = groups.flatMap((group, i) =>
    (state.reportOf(checks[i]!.name).exports ?? []).flatMap(({ whyIncomplete }, j) =>
      whyIncomplete ? { task: group[j]!, whyIncomplete } : [],
    ),
  );
  if (incomplete.length === 0) return;
  run.staleTasks = [...new Set(incomplete.flatMap(({ task }) => cursorTasksOf(run, task).map(({ name }) => name)))];
  state.rereads.push(...run.staleTasks);
  const reasons = incomplete.map(({ task, whyIncomplete }) => `the table ${describeExport(task.program)} ${whyIncomplete}`);
  const message = `${run.staleTasks.join(', ')} must read all rows, because ${reasons.join(', and ')}`;
  throw ApplicationFailure.nonRetryable(message, 'Conflict', { mayRestart: true });
}

async function exportToDatabases(run: PlannedRun, runTasks: RunTasks): Promise<void> {
  const { linkedJob, state } = run;
  for (const all of exportGroupsOf(linkedJob)) {
    const group = all.filter((task) => isDue(run, task));
    if (group.length === 0) continue;
    const writer = taskOf(run, group, run.publication!);
    addStage(run, group[0]!, writer);
    await runTasks([writer]);
    const [{ exports }, winners, atMs] = [state.reportOf(writer.name), state.winners(writer.name), Date.now()];
    for (const [i, { name }] of group.entries()) {
      const { rows = 0, ...report } = exports![i]!;
      if (i > 0) {
        const decision = { atMs, task: name, rule: 'export', because: `written by ${writer.name}, in one transaction` };
        state.report(name, 0, { ...noProgress(1, 0), done: 1, recordsOut: rows, startedAtMs: atMs, finishedAtMs: atMs }, [decision], atMs);
      }
      state.finishTask(name, { winners, report }, atMs);
    }
  }
}

const cursorTasksOf = ({ linkedJob }: PlannedRun, { name }: Task): Task[] =>
  upstreamOf(linkedJob.tasks, name).filter(({ cursor }) => cursor);

const taskOf = (run: PlannedRun, group: ExportTask[], publication: Publication): ExportTask =>
  groupTaskOf(
    group,
    group.flatMap((task) => targetOf(run, task, publication) ?? []),
  );

function targetOf(run: PlannedRun, task: ExportTask, publication: Publication): DatabaseExport | undefined {
  const { kind, to } = exportTargetOf(task.program);
  if (kind !== 'database') return undefined;
  const cursors = cursorTasksOf(run, task).map(({ name, cursor }) => {
    const { isIncremental, cursorMovedBy = '' } = run.state.reportOf(name);
    return { name: cursor!.name, ...(isIncremental && { movedBy: cursorMovedBy }) };
  });
  // A trial of release 0.3 does not say who has moved a cursor. Once it is promoted, it is too late to read everything instead.
  const isUnchecked = run.state.isPublished && cursors.some(({ movedBy }) => movedBy === '');
  return {
    ...to,
    ...exportRunOf(run, task, publication),
    ...(!isUnchecked && { cursors }),
    isReread: cursorTasksOf(run, task).some(({ name }) => run.state.rereads.includes(name)),
    ...(isMerge(to) && { looseColumns: keyCollationsOf(run, task.name, to.key) }),
    ...(isAppend(to) && supersededBatches(run.linkedJob, task.name)),
  };
}

/** Puts a task before an export, or in its place if it has the same name. */
function addStage(run: PlannedRun, declared: Task, task: Task): void {
  const { stepAfter, ...deferred } = run.planned.tasks[declared.name]!;
  const earlier = run.stagesOf(declared.name);
  run.addPlan(
    {
      tasks: { [task.name]: { ...deferred, ...(stepAfter && Object.keys(task.inputs).length === 1 && { stepAfter }) } },
      stages: { [declared.name]: (task.name === declared.name ? [...earlier.slice(0, -1), task] : [task, ...earlier]).map(encodeTask) },
    },
    Date.now(),
  );
}

function warnOfSharedDatabases({ state }: PlannedRun, checks: ExportTask[]): void {
  for (const { name } of checks) {
    const { databaseId } = state.reportOf(name);
    const names = checks.flatMap((each) =>
      databaseId && state.reportOf(each.name).databaseId === databaseId ? each.program.connection : [],
    );
    if (names.length > 1)
      state.addNotes(
        asWarnings([
          `the connections ${names.join(' and ')} lead to one database, but each has its own transaction; use one of them for all its exports`,
        ]),
      );
  }
}
