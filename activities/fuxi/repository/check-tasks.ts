/** Reports the queries and loads of a job that would fail, and the tasks that can't be checked. */

import { append } from '../../../services/base/append.ts';
import type { Problem } from '../../../services/base/problems.ts';
import { withoutSql } from '../../../services/datasets/client.ts';
import { usesConnection } from '../../../services/fuxi/contract.ts';
import { sqlSource } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { ownerOf } from '../../../services/fuxi/core/document/job.ts';
import { queryPathOf } from '../../../services/fuxi/core/document/link-tables.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { runsUserCode } from '../../../services/fuxi/core/document/task-options.ts';
import { briefly } from '../../../services/fuxi/core/job-master/warnings.ts';
import { publishedSchemaOf, publishesAnywhere, publishesSchema } from '../../../services/fuxi/core/kinds/program-facts.ts';
import { schemaOfTable } from '../../../services/fuxi/mirror-contract.ts';
import type { PlanProblem } from '../../../services/fuxi/repository-contract.ts';
import { findColumn } from '../../../services/odps/core/table-columns.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { outputChecker } from '../repair/check-outputs.ts';
import { ownOutputNotes } from '../schedule/changing-inputs.ts';
import type { BoundTask, ColumnFlow, Columns } from './column-flow.ts';
import type { JobNode } from './job-graph.ts';
import { isAwaited, mentionOf } from './job-graph.ts';
import type { Planning } from './planning.ts';
import { describeJob, mayBeInBrokenJob } from './planning.ts';
import { possibleCauses } from './possible-causes.ts';

const ASSUMED_COLUMNS = 'These columns follow from the last run. If a source has others by now, first run the job that reads it.';

export async function jobProblems(planning: Planning, flow: ColumnFlow, node: JobNode): Promise<PlanProblem[]> {
  const { name: job, resolved } = node;
  if (resolved.pipeline) return [{ level: 'unchecked', job, message: 'only a run shows the steps of a pipeline' }];
  const [problems, unbound, unchecked]: [PlanProblem[], Task[], Map<string, string[]>] = [[], [], new Map()];
  for (const task of resolved.order.map((name) => resolved.tasks[name]!)) {
    const bound = await flow.ofTask(node, task.name);
    const report = async (path: string, text: string | undefined): Promise<void> => {
      if (!text) return;
      const caveat = viewCaveat(planning, node, task.name) ?? (await findCaveat(planning, node, task, bound));
      const remarks = caveat ? [`That holds unless ${caveat}.`] : bound.assumed.length > 0 ? [ASSUMED_COLUMNS] : [];
      remarks.push(...(await possibleCauses(planning, bound.tables)));
      problems.push({ level: caveat ? 'warning' : 'error', job, ...located({ path, message: text }, remarks) });
    };
    const isOfKey = task.checks?.key && lacksColumn(await flow.ofTask(node, task.checksOf!), task.checks.key);
    await report(isOfKey ? `tasks.${task.owner}.output.key` : queryPathOf(task), bound.problem);
    for (const message of bound.missingTables.length === 0 ? (ownOutputNotes(resolved, task.name).warnings ?? []) : [])
      problems.push({ level: 'warning', job, path: queryPathOf(task), message });
    if (task.load) await report(`tasks.${task.owner}.output`, (await flow.ofLoad(node, task.name)).problem);
    for (const table of bound.missingTables.filter((each) => !mayBeInBrokenJob(planning, each)))
      problems.push(missingTable(planning, node, task, table));
    // check-mirrors.ts checks those that copy a database.
    const isMirror = publishesSchema(task.program) && usesConnection(task.program);
    if (bound.isBound || bound.missingTables.length > 0 || isMirror) continue;
    if (task.program.kind === 'sql') unbound.push(task);
    const why =
      task.program.kind === 'sql'
        ? (bound.unknown[0] ?? 'the columns of the query or of its inputs are not known')
        : usesConnection(task.program)
          ? 'it uses a connection, which only a run or a trial opens'
          : 'only a run shows what a program reads and gives';
    if (!task.checksOf || !unbound.some(({ name }) => name === task.checksOf)) append(unchecked, why, task.name);
  }
  const syntax = await planning.services.sql.problems({ ...resolved, tasks: Object.fromEntries(unbound.map((task) => [task.name, task])) });
  return [
    ...problems,
    ...syntax.map((problem): PlanProblem => ({ level: 'error', job, ...located(problem) })),
    ...[...unchecked].map(
      ([why, names]): PlanProblem => ({
        level: 'unchecked',
        job,
        path: `tasks.${ownerOf(names[0]!)}`,
        message: names.length > 1 ? `${why} (also ${briefly(names.slice(1))})` : why,
      }),
    ),
  ];
}

const lacksColumn = ({ columns = [] }: Columns, names: readonly string[]): boolean => names.some((name) => !findColumn(columns, name));

/** DuckDB ends its message with the number and the text of the line. */
function located({ path, message }: Problem, remarks: readonly string[] = []): Pick<PlanProblem, 'path' | 'message' | 'queryLine'> {
  const line = path.endsWith('.run.sql') ? /(?:\nLINE| in line) (\d+)(?::|$)/.exec(message)?.[1] : undefined;
  return {
    path,
    message: [withoutSql(message), ...remarks].join('\n'),
    queryLine: line ? Number(line) : undefined,
  };
}

/** A program that a task waits for may change tables by itself. */
const waitsForProgram = ({ job: { tasks } }: JobNode, { name }: Task): boolean =>
  upstreamOf(tasks, name).some(({ needs = [] }) => needs.some((each) => runsUserCode(tasks[each]!.program)));

/** A task may read a view that a job of the request publishes. Only a run of that job shows its next query. */
export function viewCaveat(planning: Planning, node: JobNode, task: string): string | undefined {
  for (const view of Object.keys(node.tasks[task]!.definitions)) {
    const builder = planning.graph.nodes.find(({ isSent, outputs }) => isSent && outputs.some(({ location }) => location === view));
    if (builder) return `the next run of ${describeJob(planning, builder)} gives the view ${view} another query`;
  }
  return undefined;
}

/** Says why the next run may find other columns than those that were assumed. */
async function findCaveat(
  planning: Planning,
  node: JobNode,
  task: Task,
  { assumed, tables, unreadInput }: BoundTask,
): Promise<string | undefined> {
  if (unreadInput) return `the source of ${unreadInput} has other columns by now`;
  if (tables.length > 0 && waitsForProgram(node, task)) return 'a task in "needs" changes the table';
  for (const { job, task: name } of assumed) {
    const [history, records] = [await planning.historyOf(job), await planning.recordsOf(job)];
    const last = [...(records?.byOutput.values() ?? [])]
      .filter((record) => record.task === name)
      .sort((a, b) => b.publishedAtMs - a.publishedAtMs)[0];
    const hasOtherInput = planning.affected.some((other) => planning.graph.before(job).includes(other.name));
    if (!last || hasOtherInput || (await outputChecker(planning.sources, history!)(last)).length > 0)
      return `the next run of ${describeJob(planning, planning.graph.named(job)!)} gives other columns than its last`;
  }
  return undefined;
}

/** Whether a task of `writer` that publishes in any schema may mean this table: `reader` waits for its job, or the schema is named after its own. */
function mayPublish({ job: writer }: JobNode, { job: reader }: JobNode, table: string): boolean {
  const isAwaitedJob = reader.after?.jobs.some((each) => isAwaited(each, writer));
  return Object.values(writer.tasks).some(
    ({ program }) => publishesAnywhere(program) && (isAwaitedJob || schemaOfTable(table).startsWith(`${publishedSchemaOf(program)}_`)),
  );
}

function missingTable(planning: Planning, node: JobNode, task: Task, table: string): PlanProblem {
  const at = mentionOf(node, task, table);
  const own = Object.values(node.job.tasks).find(
    ({ name, load }) => name !== task.name && load && jobTableName(load.table) === jobTableName(table),
  );
  if (own) return { level: 'error', ...at, message: `there is no table ${table} until this job has ended; read the task ${own.name}` };
  if (planning.graph.writersOf(sqlSource({ sqlTable: table })).length > 0)
    return { level: 'error', ...at, message: `there is no table ${table} yet, and it would be made from this task, which is a cycle` };
  let creator = waitsForProgram(node, task) ? 'a task in "needs"' : undefined;
  for (const other of planning.graph.nodes.filter(({ job }) => job.pipeline && node.job.after?.jobs.some((each) => isAwaited(each, job))))
    creator = `the pipeline ${other.name}`;
  for (const other of planning.graph.nodes.filter((each) => mayPublish(each, node, table))) creator = describeJob(planning, other);
  return {
    level: creator ? 'warning' : 'error',
    ...at,
    message: `there is no task or table ${table}, ${creator ? `unless ${creator} creates it` : 'and no document makes it'}`,
  };
}
