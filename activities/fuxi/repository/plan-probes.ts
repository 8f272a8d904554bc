/** Writes the jobs that ask the sources of a request's mirrors for their tables. Only a container may connect, and only for a caller who may run the mirror. */

import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { isOfMirror } from '../../../services/fuxi/core/document/mirror-task.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { quotaResource } from '../../../services/fuxi/master-contract.ts';
import type { MirrorProgram } from '../../../services/fuxi/mirror-contract.ts';
import { PROBE_TASK, type SourceProbe } from '../../../services/fuxi/repository-contract.ts';
import { findSlots } from '../admit/find-slots.ts';
import { whyNotRunnable } from './admit-jobs.ts';
import type { RepositoryContext } from './context.ts';
import type { JobNode } from './job-graph.ts';
import { compileJob } from './job-graph.ts';

/** @param context with the caller's own rights, not those that a key for plans borrows */
export async function planProbes(context: RepositoryContext): Promise<SourceProbe[]> {
  const probes: SourceProbe[] = [];
  for (const { document } of context.sent.jobs.filter((job) => hasMirror(job.document))) {
    const node = await compileJob(context, document, true);
    if (Array.isArray(node)) continue;
    for (const task of Object.values(node.job.tasks)) {
      if (task.program.kind !== 'mirror') continue;
      const whyUnread = await whyNotAsked(context, node, task);
      probes.push({ job: node.name, task: task.name, ...(whyUnread ? { whyUnread } : { document: probeOf(node, task, task.program) }) });
    }
  }
  return probes;
}

const hasMirror = ({ tasks }: JsonObject): boolean => Object.values(Object(tasks)).some((task) => isOfMirror(Object(task)));

async function whyNotAsked(context: RepositoryContext, node: JobNode, task: Task): Promise<string | undefined> {
  const { caller, services } = context;
  const mayRunInGroup = !caller || caller.may('run', quotaResource(node.job.quotaGroup, caller.cluster));
  if (!mayRunInGroup || whyNotRunnable(context, node)) return 'this key may not run the job, so it reaches no source';
  if (!node.document.schedule && node.document.parameters) return 'only a run has the values of its parameters';
  // The plan reports a wrong connection as a mistake, and a job would only fail.
  return findSlots(services, { ...node.job, tasks: { task } }).then(
    () => undefined,
    () => "the connection can't be used",
  );
}

/** It has the mirror's labels, because only some nodes may reach the source. */
function probeOf({ job, document }: JobNode, { name }: Task, { connection, tables, except, types, invalid }: MirrorProgram): object {
  const { labels } = (document.tasks as Record<string, JsonObject>)[name]!;
  const run = { operator: 'probe', options: { connection, mirror: { tables, except, types, invalid } } };
  return {
    name: `${job.name.slice(0, 90)}.probe`,
    user: job.user,
    quotaGroup: job.quotaGroup,
    priority: job.priority,
    tasks: { [PROBE_TASK]: { run, labels, resources: { cpu: 0.1 } } },
  };
}
