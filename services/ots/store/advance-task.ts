import { and, eq, isNull, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { tasks } from '../tables.ts';
import type { Task } from './tasks.ts';

/** Thrown when a concurrent step of a workflow has changed or ended the task (an export or import) since it was read. */
export class TaskConflict extends Error {
  override readonly name = 'TaskConflict';
}

/** Compare-and-set of a task's state, so that only one of two concurrent steps takes effect. Errors: TaskConflict. */
export async function advanceTask<State>(
  db: Queryable,
  task: Task<State>,
  state: State,
  end?: { failure?: string | undefined },
): Promise<Task<State>> {
  const [row] = await db
    .update(tasks)
    .set({ state: JSON.stringify(state), ...(end && { endedAt: sql`now()`, failure: end.failure ?? null }) })
    .where(and(eq(tasks.id, task.id), isNull(tasks.endedAt), eq(tasks.state, JSON.stringify(task.state))))
    .returning({ endedAt: tasks.endedAt, failure: tasks.failure });
  if (!row) throw new TaskConflict();
  return { ...task, ...row, state };
}
