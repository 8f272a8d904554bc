/** Chooses the cursor that the attempts of a task begin with. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { joinNotes, type Notes } from '../../../services/base/notes.ts';
import { type CursorFile, cursorPath } from '../../../services/fuxi/connections-contract.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { resumeCursor } from '../../../services/fuxi/core/reuse/resume-cursor.ts';
import type { StoredCursor } from '../../../services/fuxi/cursors-contract.ts';
import { refuse } from '../failures.ts';
import type { TaskToPlan } from '../plan/plan-task.ts';
import { readStored } from '../plan/store-plan.ts';
import type { PlannedCode } from '../record/observe-cursor.ts';
import { changedCode, definitionsOf, readCode, writeCode } from '../record/observe-cursor.ts';
import type { FuxiServices } from '../services.ts';

type Services = Pick<FuxiServices, 'pangu' | 'sqlTables'>;

const resume = ({ cursor }: Task, stored: StoredCursor, code: PlannedCode | undefined): ReturnType<typeof resumeCursor> =>
  resumeCursor(cursor!, stored, stored.code && code && changedCode(stored.code, code));

/** A fresh run reads everything again, unless that would append rows twice. Failure: InvalidJob. */
export async function giveCursor(
  services: Services,
  { runId, task, isFresh }: Pick<TaskToPlan, 'runId' | 'task' | 'isFresh'>,
  stored: StoredCursor,
): Promise<Notes & { isResumed: boolean }> {
  const { pangu } = services;
  if (stored.predecessor === 'otherTask' && !isFresh)
    throw refuse(
      'InvalidJob',
      `task ${task.name} has no cursor yet, but this job has appended to ${task.cursor!.tables[0]} with another. If the task or the table was renamed, keep its old name, or all rows would be appended again. Only if its rows are other rows, run the job once with --fresh`,
    );
  const code = await readCode(pangu, runId, task.name);
  // An earlier task may have replaced a view.
  if (code && task.needs) {
    code.definitions = await definitionsOf(services, code.tasks);
    await writeCode(pangu, runId, task.name, code);
  }
  const chosen = isFresh && !task.cursor!.isAppended ? undefined : resume(task, stored, code);
  const isResumed = chosen?.value !== undefined;
  const { version, tableVersions, movedBy } = stored;
  const given: CursorFile = { version, value: chosen?.value, start: { isResumed, tableVersions, movedBy } };
  await pangu.writeFile(cursorPath(runId, task.name, 'given'), JSON.stringify(given), { parents: true });
  const kept = isFresh && isResumed ? ['it keeps its cursor in a fresh run, because it would append its rows twice'] : [];
  return { isResumed, ...joinNotes(chosen, kept) };
}

/** Whether a retry can take over the rows that a task has read in the failed run. A merge can always take those of a full read. */
export async function isGivenCursorValid({ pangu, sqlTables }: Services, runId: string, task: Task, code: PlannedCode): Promise<boolean> {
  // An interrupted planner may have removed the file.
  const given = await readStored<CursorFile>(pangu, cursorPath(runId, task.name, 'given')).catch(ignoreCodes('ENOENT'));
  if (!given) return false;
  if (given.value === undefined && !task.cursor!.isAppended) return true;
  return given.value === resume(task, await sqlTables.readCursor(task.cursor!), code).value;
}
