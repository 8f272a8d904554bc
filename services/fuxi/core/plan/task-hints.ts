/** What the planner needs of a task's document beyond the parsed job. That can get no further fields, because submitters sign it. */
import { checksOfSpec } from '../document/checks.ts';
import type { TaskSpec } from '../document/document-schema.ts';
import type { Checks } from '../document/task-fields.ts';

export interface TaskHints {
  /** The document gives neither CPU nor memory. */
  isUnsized: boolean;
  /** For the task that runs them. */
  checks?: Checks | undefined;
  /** The attempt that wrote the rows has run this task's query, and found no problem. */
  hasPassedInAttempt?: boolean | undefined;
}

type Specs = Record<string, ({ resources?: { cpu?: number; memoryMiB?: number } } & Pick<TaskSpec, 'checks' | 'output'>) | undefined>;

/** A helper task, such as `totals.checks`, has the hints of its task. */
export function hintsOf(document: unknown, name: string): TaskHints {
  const [owner, helper] = name.split('.');
  const { resources, ...spec } = (document as { tasks?: Specs }).tasks?.[owner!] ?? {};
  return { isUnsized: (resources?.cpu ?? resources?.memoryMiB) === undefined, ...(helper === 'checks' && { checks: checksOfSpec(spec) }) };
}
