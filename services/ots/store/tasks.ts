/** Stores OTS's tasks (exports, imports and restores of tables) in Postgres. A workflow drives each task, which is "open" until it ends. */
import { and, desc, eq, isNull, sql } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { tasks } from '../tables.ts';

type Row = typeof tasks.$inferSelect;
export type TaskKind = Row['kind'];
export type Task<State = unknown> = Omit<Row, 'state'> & { readonly state: State };

const toTask = <State>(row: Row): Task<State> => ({ ...row, state: JSON.parse(row.state) as State });

/** @returns false if a task with this id already exists */
export async function insertTask(db: Queryable, id: string, kind: TaskKind, state: object): Promise<boolean> {
  return (
    (
      await db
        .insert(tasks)
        .values({ id, kind, state: JSON.stringify(state) })
        .onConflictDoNothing()
        .returning({ id: tasks.id })
    ).length > 0
  );
}

export async function findTask<State>(db: Queryable, kind: TaskKind, id: string): Promise<Task<State> | undefined> {
  const [row] = await db
    .select()
    .from(tasks)
    .where(and(eq(tasks.id, id), eq(tasks.kind, kind)));
  return row && toTask(row);
}

/** Newest first. */
export async function listTasks<State>(db: Queryable, kind: TaskKind): Promise<Task<State>[]> {
  return (await db.select().from(tasks).where(eq(tasks.kind, kind)).orderBy(desc(tasks.createdAt), tasks.id)).map(toTask<State>);
}

/** `table`: the name of the table that a task exports or fills. */
export async function listOpenTasks(db: Queryable): Promise<(Pick<Row, 'id' | 'kind'> & { table: string | undefined })[]> {
  const open = (await db.select().from(tasks).where(isNull(tasks.endedAt))).map(
    toTask<Partial<Record<'table' | 'target', { name: string }>>>,
  );
  return open.map(({ id, kind, state }) => ({ id, kind, table: (kind === 'restore' ? state.target : state.table)?.name }));
}

/** @returns false if the task had ended before; then nothing is changed */
export async function updateTask(
  db: Queryable,
  id: string,
  change: { state?: object; ends?: boolean; failure?: string },
): Promise<boolean> {
  const { state, failure, ends = failure !== undefined } = change;
  const changed = await db
    .update(tasks)
    .set({ state: state && JSON.stringify(state), failure, endedAt: ends ? sql`now()` : null })
    .where(and(eq(tasks.id, id), isNull(tasks.endedAt)))
    .returning({ id: tasks.id });
  return changed.length > 0;
}
