/** Plans the tasks that read a database. Only containers may connect, so the task `<name>.size` first measures a table. */

import { READER_BYTES_MIN, sizeTaskOf } from '../../../services/fuxi/connections-contract.ts';
import { allowsParts, isExport, isExtract, type Job, type Task } from '../../../services/fuxi/core/document/job.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

const READERS_MAX = 32;

const readersMaxOf = ({ resources, atOnce = READERS_MAX }: Task): number =>
  Math.min(READERS_MAX, atOnce, ...Object.values(resources.slots ?? {}));

/** The stages of a read that may be worth dividing. */
export function extractStages(task: Task): Task[] | undefined {
  const { name, program, load: _load, isResult: _result, cursor: _cursor, needs: _needs, ...settings } = task;
  if (!isExtract(program) || program.source.table === undefined || !allowsParts(task) || readersMaxOf(task) < 2) return undefined;
  const probe: Task = { ...settings, name: sizeTaskOf(name), program: { ...program, operator: 'probe' }, output: { kind: 'none' } };
  return [probe, { ...task, needs: [probe.name] }];
}

interface ExtractToSize extends Pick<Job, 'user' | 'quotaGroup' | 'priority'> {
  task: Task;
  bytes: number;
}

/** The activity that chooses the number of readers. They must start together, so there are no more than could start now. */
export function createSizeExtract({ fuxiMaster }: Pick<FuxiServices, 'fuxiMaster'>) {
  return async function sizeExtract({ task, bytes, ...job }: ExtractToSize): Promise<number> {
    const { name, resources, labels } = task;
    const want = Math.min(readersMaxOf(task), Math.floor(bytes / READER_BYTES_MIN));

    const { tasks } = await fuxiMaster.forecast({ ...job, tasks: [{ name, want, resources, labels }] });
    return Math.max(1, tasks[0]!.now);
  };
}

/** A sum over only the new rows looks plausible, and would replace the right one. With other tables, the query may be right. Failure: InvalidJob. */
export async function partialInputNotes(
  { sql }: Pick<FuxiServices, 'sql'>,
  { tasks }: Job,
  { name, program, checksOf, tables = {} }: Task,
): Promise<string[]> {
  const source = upstreamOf(tasks, name).find(({ cursor }) => cursor);
  if (!source || checksOf || !('sql' in program)) return [];
  const { combinesRows, hasTotals } = await sql.analyze(program);
  if (!combinesRows) return [];
  const note = `its query sees only the rows that ${source.name} has read in this run; compute totals in another job, from the merged table`;
  const readsOnlyNew = isExtract(source.program) && Object.values(tables).every((table) => 'task' in table && table.task === source.name);
  const isStored = Object.values(tasks).some(
    (each) => (each.load || isExport(each.program)) && upstreamOf(tasks, each.name).includes(tasks[name]!),
  );
  if (hasTotals && readsOnlyNew && isStored) throw refuse('InvalidJob', `task ${name} would replace totals by partial ones: ${note}`);
  return [note];
}
