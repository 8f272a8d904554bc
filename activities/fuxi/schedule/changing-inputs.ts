/** Finds the inputs of a task that something else than the task's own run can change. */

import { asWarnings, joinNotes, type Notes } from '../../../services/base/notes.ts';
import { type DeclaredInput, declaredInputs, declaredOutputs } from '../../../services/fuxi/core/document/declared-data.ts';
import { type Job, publishedOutput, type Task } from '../../../services/fuxi/core/document/job.ts';
import { ancestorsOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import { isMirrored, mayRead, outputOf } from '../../../services/repair/core/match-outputs.ts';
import { loadsInto, pendingLoadsOf } from '../inputs/loads-into.ts';

/** The inputs of a resolved task that can change. It sees its mirrors' copies, and checks see all of the job's tables, as they will be, so those don't count. */
export const changingInputs = (job: Job, task: Task): DeclaredInput[] =>
  declaredInputs({ ...job, tasks: { task } }).filter(
    (input) =>
      input.kind === 'pattern' ||
      (!input.table.at && !isMirrored(job, task, input) && loadsInto(input.table, pendingLoadsOf(job, task)).length === 0),
  );

/** Tells of a task that reads what its job is about to replace. That is intended if the new rows are made from it. @param job resolved */
export function ownOutputNotes(job: Job, name: string): Notes {
  const inputs = job.tasks[name] ? changingInputs(job, job.tasks[name]) : [];
  if (inputs.length === 0) return {};
  const notes = declaredOutputs(job).map((declared) => {
    const output = outputOf(declared);
    if (!inputs.some((input) => mayRead(input, output))) return [];
    const comesBefore = declared.task === name || ancestorsOf(job.tasks, declared.task).has(name);
    const note = `it reads ${outputName(output)} as it was before this job, which replaces it only at its end`;
    const isTree = declared.kind === 'directory' && publishedOutput(job.tasks[declared.task]!)?.isTree;
    const advice = isTree ? `for the new files, read { "files": "${declared.task}" }` : `for the new rows, read the task ${declared.task}`;
    return comesBefore ? [note] : asWarnings([`${note}; ${advice}`]);
  });
  return joinNotes(...notes);
}
