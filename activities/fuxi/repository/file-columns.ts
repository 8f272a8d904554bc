/** Infers the columns of the files that a task reads. */

import { messageOf } from '../../../services/base/errors.ts';
import { addDays } from '../../../services/base/timetable.ts';
import { mentionsDate } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { findTableFiles, readTableFiles } from '../inputs/find-tables.ts';
import type { ResolvedTask } from '../inputs/resolve-task.ts';
import { whyNotRunnable } from './admit-jobs.ts';
import type { Columns } from './column-flow.ts';
import type { JobNode } from './job-graph.ts';
import { compileJob } from './job-graph.ts';
import type { Planning } from './planning.ts';
import { lastDateOf } from './planning.ts';

/** Today's files may not have arrived. Then those of the job's last run count, or else yesterday's. */
export async function readFileColumns(
  planning: Planning,
  node: JobNode,
  name: string,
  port: string,
): Promise<Pick<Columns, 'columns' | 'why'>> {
  const { services } = planning;
  const read = async (resolved: ResolvedTask, table: string): Promise<Pick<Columns, 'columns' | 'why'>> => {
    try {
      const { reading } = await readTableFiles(services, resolved.task, table, await findTableFiles(services, resolved, table));
      return reading.isEmpty ? { why: `${table} has no rows` } : { columns: reading.columns };
    } catch (error) {
      return { why: messageOf(error).replace(`task ${name}: `, '') };
    }
  };
  const today = await read(node.tasks[name]!, port);
  if (today.columns || !node.job.date || !mentionsDate(node.document)) return today;
  const earlier = await compileJob(
    planning,
    { ...node.document, date: (await lastDateOf(planning, node.name)) ?? addDays(node.job.date, -1) },
    false,
  );
  if (Array.isArray(earlier) || (node.isSent && whyNotRunnable(planning, earlier))) return today;
  // A path is its own name in a query, so it is found by its position.
  const [ports, earlierPorts] = [node, earlier].map(({ tasks }) => Object.keys(tasks[name]!.task.inputs)) as [string[], string[]];
  const found = ports.length === earlierPorts.length ? await read(earlier.tasks[name]!, earlierPorts[ports.indexOf(port)]!) : today;
  return found.columns ? found : today;
}
