/** Compiles documents for today, and finds out which jobs depend on which. */

import { append } from '../../../services/base/append.ts';
import { mapInParallel } from '../../../services/base/in-parallel.ts';
import { memoize } from '../../../services/base/memoize.ts';
import type { Problem } from '../../../services/base/problems.ts';
import type { DeclaredInput } from '../../../services/fuxi/core/document/declared-data.ts';
import { declaredOutputs, storedInputsOf } from '../../../services/fuxi/core/document/declared-data.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { patternSource, sqlSource } from '../../../services/fuxi/core/document/inputs.ts';
import type { Job, Task } from '../../../services/fuxi/core/document/job.ts';
import { queryPathOf } from '../../../services/fuxi/core/document/link-tables.ts';
import { withPlaceholderParameters } from '../../../services/fuxi/core/document/placeholders.ts';
import { isObject } from '../../../services/fuxi/core/document/query-files.ts';
import type { JobPrerequisites } from '../../../services/fuxi/core/document/run-fields.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { withDate } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { onChangeOf, watchedInputs } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import type { PlanProblem } from '../../../services/fuxi/repository-contract.ts';
import type { Output } from '../../../services/lineage/contract.ts';
import { isPath } from '../../../services/lineage/core/locations.ts';
import { allCopiesIn, schemaOfTable } from '../../../services/odps/copies-contract.ts';
import { sqlTokens } from '../../../services/odps/core/sql-tokens.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { mayRead, outputOf, withoutDates } from '../../../services/repair/core/match-outputs.ts';
import { markNewSchema } from '../admit/new-schema.ts';
import { withLastRunData } from '../inputs/last-run-data.ts';
import type { ResolvedTask } from '../inputs/resolve-task.ts';
import { tryResolveTask, withViews } from '../inputs/resolve-task.ts';
import type { FuxiServices } from '../services.ts';
import { TASKS_AT_ONCE } from '../services.ts';
import type { AppliedSchedule, RepositoryContext } from './context.ts';

export interface JobNode {
  name: string;
  document: JsonObject;
  /** It is one of the request's documents. */
  isSent: boolean;
  job: Job;
  /** With all that its views read. */
  resolved: Job;
  tasks: Record<string, ResolvedTask>;
  inputs: DeclaredInput[];
  outputs: Output[];
}

/** @returns the problems of an invalid document */
export async function compileJob({ services }: RepositoryContext, document: JsonObject, isSent: boolean): Promise<JobNode | Problem[]> {
  const parsed = parseJob(
    withDate(document.schedule || !isObject(document.parameters) ? document : withPlaceholderParameters(document), Date.now()),
  );
  const linked = parsed.ok ? await services.sql.link(parsed.job) : parsed;
  return linked.ok ? nodeOf(services, { document, isSent, job: await markNewSchema(services, linked.job) }) : linked.problems;
}

export async function nodeOf(
  services: FuxiServices,
  { document, isSent, job }: Pick<JobNode, 'document' | 'isSent' | 'job'>,
): Promise<JobNode> {
  const tasks = await mapInParallel(Object.values(job.tasks), TASKS_AT_ONCE, (task) => tryResolveTask(services, task));
  const resolved = { ...job, tasks: Object.fromEntries(tasks.map((each) => [each.task.name, withViews(each)])) };
  const known = await withLastRunData(services, resolved);
  return {
    name: job.name,
    document,
    isSent,
    job,
    resolved,
    tasks: Object.fromEntries(tasks.map((each) => [each.task.name, each])),
    inputs: [
      ...Object.values(known.tasks).flatMap(storedInputsOf),
      ...(onChangeOf(document) ? watchedInputs(document, job) : []),
      ...(job.after?.files ?? []).map(patternSource),
    ],
    outputs: declaredOutputs(known).map(outputOf),
  };
}

/** Leaves out the schedules with invalid documents. */
export async function compileSchedules(
  context: RepositoryContext,
  schedules: readonly Pick<AppliedSchedule, 'name' | 'document'>[],
): Promise<JobNode[]> {
  const compiled = await mapInParallel(schedules, 1, ({ document }) => compileJob(context, document, false));
  return compiled.flatMap((each) => (Array.isArray(each) ? [] : each));
}

/** Days and hours in a path, but not the digit of a name such as `v2`. */
const anyDate = (path: string): string => path.replace(/(?<![A-SU-Za-z\d])\d{2,}/g, withoutDates);

/** Whether the input reads the output on some day. */
export const readsOnSomeDay = (input: DeclaredInput, location: string): boolean =>
  input.kind === 'sql'
    ? mayRead(sqlSource({ sqlTable: input.table.sqlTable }), { location })
    : isPath(location) && mayRead(patternSource(anyDate(input.file.filePattern)), { location: anyDate(location) });

export const isAwaited = (
  { name, group }: JobPrerequisites['jobs'][number],
  { name: other, quotaGroup }: Pick<Job, 'name' | 'quotaGroup'>,
): boolean => name === other && (group ?? quotaGroup) === quotaGroup;

export class JobGraph {
  readonly nodes: JobNode[];
  readonly #byLocation = new Map<string, JobNode[]>();
  readonly #paths: string[];

  constructor(nodes: JobNode[]) {
    this.nodes = nodes;
    for (const node of nodes) for (const { location } of node.outputs) append(this.#byLocation, location, node);
    this.#paths = [...this.#byLocation.keys()].filter(isPath);
  }

  named(name: string): JobNode | undefined {
    return this.nodes.find((node) => node.name === name);
  }

  writersOf(input: DeclaredInput): JobNode[] {
    const locations =
      input.kind === 'sql'
        ? [jobTableName(input.table.sqlTable), allCopiesIn(schemaOfTable(input.table.sqlTable))]
        : this.#paths.filter((path) => readsOnSomeDay(input, path));
    return [...new Set(locations.flatMap((location) => this.#byLocation.get(location) ?? []))];
  }

  /** The other jobs that a job reads or waits for. */
  readonly before = memoize((name: string): string[] => {
    const { inputs, job } = this.named(name)!;
    const awaited = this.nodes.filter((other) => job.after?.jobs.some((each) => isAwaited(each, other.job)));
    return [...new Set([...awaited, ...inputs.flatMap((input) => this.writersOf(input))].map((other) => other.name))].filter(
      (other) => other !== name,
    );
  });

  /** These jobs and those after them, in topological order. A cycle is cut where it is entered. */
  withLater(names: readonly string[]): JobNode[] {
    const found = new Set(names.filter((name) => this.named(name)));
    for (const name of found) for (const other of this.nodes) if (this.before(other.name).includes(name)) found.add(other.name);
    const visit = (name: string): JobNode[] => (found.delete(name) ? [...this.before(name).flatMap(visit), this.named(name)!] : []);
    return [...found].sort().flatMap(visit);
  }
}

/** Where a task names a table. */
export function mentionOf(node: JobNode, task: Task, table: string): Pick<PlanProblem, 'job' | 'path' | 'queryLine'> {
  const sql = task.program.kind === 'sql' && !task.checksOf ? task.program.sql : '';
  const token = sqlTokens(sql).find(({ value }) => [table, table.split('.').at(-1)].includes(value.toLowerCase()));
  return {
    job: node.name,
    path: token || task.checksOf ? queryPathOf(task) : `tasks.${task.owner}.input`,
    queryLine: token && sql.slice(0, token.start).split('\n').length,
  };
}
