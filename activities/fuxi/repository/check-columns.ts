/** Reports the queries and loads that would fail, the tables whose columns change, and the other readers that this breaks. */

import { isDeepStrictEqual } from 'node:util';
import { withoutSql } from '../../../services/datasets/client.ts';
import type { TableColumn } from '../../../services/datasets/contract.ts';
import { changedColumns } from '../../../services/fuxi/core/diff/diff-query.ts';
import type { DeclaredInput } from '../../../services/fuxi/core/document/declared-data.ts';
import { firstNameOf } from '../../../services/fuxi/core/document/job-names.ts';
import { columnsWithoutEdit } from '../../../services/fuxi/core/plan/next-copies.ts';
import type { ApplyPlan, PlanProblem } from '../../../services/fuxi/repository-contract.ts';
import { rootOf } from '../../../services/lineage/core/locations.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { keyProblems } from './check-keys.ts';
import { jobProblems, viewCaveat } from './check-tasks.ts';
import type { BoundTask, ColumnsByTable } from './column-flow.ts';
import { ColumnFlow } from './column-flow.ts';
import { maySee } from './context.ts';
import type { JobNode } from './job-graph.ts';
import { compileJob, JobGraph } from './job-graph.ts';
import { isEdited } from './planned-mirrors.ts';
import type { Planning } from './planning.ts';
import { describeJob } from './planning.ts';

export async function checkColumns(planning: Planning): Promise<Pick<ApplyPlan, 'problems' | 'columns'>> {
  const { graph, services, affected } = planning;
  const catalogue = await services.sqlTables.list();
  const stored = new Map(catalogue.filter(({ isView }) => !isView).map(({ name, columns }) => [name, columns]));
  const flow = new ColumnFlow(planning, graph, stored);
  const problems: PlanProblem[] = [];
  for (const node of graph.nodes.filter(({ isSent }) => isSent)) problems.push(...(await jobProblems(planning, flow, node)));
  problems.push(...(await keyProblems(planning, flow)));

  const { columns, causes, drifted } = await copyChanges(planning, flow, stored);
  for (const node of affected.filter(({ document }) => maySee(planning, document)))
    for (const { name, owner, load } of Object.values(node.job.tasks).filter((task) => task.load)) {
      const [table, at] = [jobTableName(load!.table), { job: node.name, path: `tasks.${owner}.run.sql` }];
      const [before, after, given] = [stored.get(table), (await flow.ofLoad(node, name)).columns, (await flow.ofTask(node, name)).columns];
      if (!before || !after || !planning.mayRead(table)) continue;
      const changed = changedColumns({ columns: [...before] }, { columns: [...after] });
      if (changed.length > 0) columns.push({ table, job: node.name, columns: changed });
      if (changed.length > 0 && node.isSent) causes.set(table, at);
      const filled = [...given!.map((column) => column.name), ...Object.keys(load!.partition ?? {})].map((each) => each.toLowerCase());
      const empty = after
        .filter((column) => !filled.includes(column.name.toLowerCase()) && !('default' in column))
        .map((column) => column.name);
      if (empty.length > 0 && node.isSent)
        problems.push({
          level: 'warning',
          ...at,
          message: `the rows lack ${empty.join(', ')}, which ${table} keeps; its readers get nulls there`,
        });
    }
  const views = catalogue.filter(({ isView }) => isView).map(({ name }) => name);
  // What fails with today's columns, or with a source's own changes, is not this change's mistake.
  const today = new ColumnFlow(planning, new JobGraph([]), stored, drifted);
  return { problems: [...problems, ...(await readerProblems(planning, { flow, today }, views, causes))], columns };
}

interface CopyChanges extends Pick<ApplyPlan, 'columns'> {
  /** By table: the task whose edit changes its columns. */
  causes: Map<string, Pick<PlanProblem, 'job' | 'path'>>;
  /** By table: its columns with only the changes of its source. */
  drifted: Map<string, readonly TableColumn[]>;
}

/** How the next runs of the request's mirrors change the columns of their copies. */
async function copyChanges(planning: Planning, flow: ColumnFlow, stored: ColumnsByTable): Promise<CopyChanges> {
  const changes: CopyChanges = { columns: [], causes: new Map(), drifted: new Map() };
  for (const mirror of planning.mirrors.filter(({ node }) => node.isSent)) {
    const { node, task, program } = mirror;
    const earlier = planning.replacedMirrors.find(
      (each) =>
        each.program.schema === program.schema && each.group === mirror.group && firstNameOf(each.node.job) === firstNameOf(node.job),
    );
    const keepsTypes = !isEdited(planning, mirror) || isDeepStrictEqual(earlier?.program.types, program.types);
    for (const copy of mirror.next.filter(({ name }) => stored.has(name) && planning.mayRead(name))) {
      const before = [...stored.get(copy.name)!];
      const after = [...((await flow.ofCopy(mirror, copy)).columns ?? before)];
      const changed = changedColumns({ columns: before }, { columns: after });
      if (changed.length === 0) continue;
      changes.columns.push({ table: copy.name, job: node.name, columns: changed });
      if (isEdited(planning, mirror)) changes.causes.set(copy.name, { job: node.name, path: `tasks.${task}.input` });
      changes.drifted.set(
        copy.name,
        isEdited(planning, mirror) ? columnsWithoutEdit({ ...copy, columns: after }, before, keepsTypes) : after,
      );
    }
  }
  return changes;
}

/** Checks the views, and the scheduled jobs outside the request. @param causes by table: the task that changes its columns */
async function readerProblems(
  planning: Planning,
  { flow, today }: Record<'flow' | 'today', ColumnFlow>,
  views: readonly string[],
  causes: ReadonlyMap<string, Pick<PlanProblem, 'job' | 'path'>>,
): Promise<PlanProblem[]> {
  const { graph, affected } = planning;
  const problems: PlanProblem[] = [];
  const readers = affected.filter(({ isSent }) => !isSent).map((node) => ({ node, label: describeJob(planning, node) }));
  for (const name of affected.length > 0 ? views : []) {
    const node = await compileJob(
      planning,
      { name: 'view', tasks: { view: { run: { sql: 'from input' }, input: { table: name } } } },
      false,
    );
    if (!Array.isArray(node) && node.inputs.some((input) => graph.writersOf(input).some((writer) => affected.includes(writer))))
      readers.push({ node, label: planning.mayRead(name) ? `the view ${name}` : 'a view that you may not read' });
  }
  for (const { node, label } of readers)
    for (const name of node.job.order) {
      const bound = await bindWithLoad(flow, node, name);
      const cause = bound.tables.find((table) => causes.has(table));
      if (cause && !bound.problem && !bound.isBound)
        problems.push({
          level: 'unchecked',
          ...causes.get(cause),
          message: `only a run shows whether ${label} works with the new columns of ${cause}`,
        });
      if (!bound.problem || (await bindWithLoad(today, node, name)).problem) continue;
      const isReadable =
        (!graph.nodes.includes(node) || maySee(planning, node.document)) &&
        [...node.inputs.map(locationOf), ...node.outputs.map(({ location }) => location)].every(planning.mayRead);
      const at = causes.get(cause!) ?? {
        job: affected.find((each) => each.isSent && node.inputs.some((input) => graph.writersOf(input).includes(each)))?.name,
      };
      const caveat = viewCaveat(planning, node, name);
      const remark = caveat && isReadable ? `\nThat holds unless ${caveat}.` : '';
      problems.push({
        level: caveat ? 'warning' : 'error',
        ...at,
        message: `the new columns${cause ? ` of ${cause}` : ''} break ${label}${isReadable ? `: ${withoutSql(bound.problem)}` : ''}${remark}`,
      });
    }
  return problems;
}

const locationOf = (input: DeclaredInput): string =>
  input.kind === 'sql' ? jobTableName(input.table.sqlTable) : rootOf({ pattern: input.file.filePattern });

async function bindWithLoad(flow: ColumnFlow, node: JobNode, name: string): Promise<BoundTask> {
  const bound = await flow.ofTask(node, name);
  return bound.problem || !node.job.tasks[name]!.load ? bound : { ...bound, problem: (await flow.ofLoad(node, name)).problem };
}
