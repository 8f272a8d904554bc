/** Decides which finished tasks of a failed run a retry must not reuse, because a fresh run could give a different result. */
import type { Job, Task } from '../document/job.ts';
import { predecessorsOf, sourcesOf } from '../document/task-graph.ts';
import type { Fingerprints, FinishedTasks } from '../plan/planned-job.ts';
import { describeChanges, isFresh } from './skipping.ts';

/** Returns the reason for each outdated task, by name. `present` has the current fingerprints (hashes of input file versions) of each task, and `changedPrograms` what has changed of its programs. */
export function outdatedTasks(
  job: Job,
  { planned, done }: FinishedTasks,
  present: ReadonlyMap<string, Fingerprints>,
  changedPrograms: (task: string) => string[],
): Map<string, string> {
  const outdated = new Map<string, string>();
  for (const name of job.order) {
    if (!Object.hasOwn(done, name)) continue;
    const task = job.tasks[name]!;
    const source = predecessorsOf(task).find((each) => outdated.has(each));
    const reason =
      source === undefined
        ? (whyAskedFor(job, name) ??
          whyProgramChanged(changedPrograms(name)) ??
          whyChanged(task, planned[name]!.fingerprints, present.get(name)!))
        : `it ${sourcesOf(task).includes(source) ? 'reads from' : 'comes after'} ${source}`;
    if (reason !== undefined) outdated.set(name, reason);
  }
  return outdated;
}

/** With `fresh: true`, the failed run was already a fresh one. */
const whyAskedFor = (job: Job, name: string): string | undefined =>
  Array.isArray(job.fresh) && isFresh(job, name) ? 'a fresh run was asked for' : undefined;

const whyProgramChanged = (changed: string[]): string | undefined => (changed.length > 0 ? describeChanges(changed) : undefined);

function whyChanged({ program }: Task, before: Fingerprints | undefined, present: Fingerprints): string | undefined {
  // A SQL stage has no fingerprints: its files are in the query's plan, and are checked only when they are opened.
  const isStage = 'operator' in program && program.operator === 'query';
  const changed = Object.keys(present).filter((source) => before?.[source] !== present[source]);
  if (isStage || (!before && changed.length > 0)) return 'it is not known whether its input has changed';
  return changed.length > 0 ? `${changed.join(', ')} ${changed.length === 1 ? 'has' : 'have'} changed` : undefined;
}
