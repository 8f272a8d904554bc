import { keepsRows } from '../../../base/output-mode.ts';
import { isOutsidePath, parseOutsidePath } from '../../../datasets/core/outside-path.ts';
import { connectionOf, hasCursor, publishesSchema } from '../kinds/program-facts.ts';
import type { ConnectionUse } from '../kinds/program-kind.ts';
import { fileSourcesOf } from './inputs.ts';
import type { Job, Task } from './job.ts';

/** The connections that a task uses. */
export function connectionsOf(task: Task): ConnectionUse[] {
  const { program, uses = [] } = task;
  const buckets = fileSourcesOf(task)
    .map(({ filePattern }) => filePattern)
    .filter(isOutsidePath);
  const own = connectionOf(program);
  return [
    ...uses.map((name) => ({ name })),
    ...buckets.map((path) => ({ name: parseOutsidePath(path).connection, as: 'bucket' as const })),
    ...(own ? [own] : []),
  ];
}

/** Whether the job has connections, cursors or changes of rows, all of which releases before 0.3 would ignore. */
export const hasConnectionFields = ({ tasks }: Job): boolean =>
  Object.values(tasks).some(
    (task) =>
      connectionsOf(task).length > 0 ||
      hasCursor(task.program) ||
      publishesSchema(task.program) ||
      (task.load && (keepsRows(task.load) || task.load.addsColumns)),
  );
