/** Parses a task with a private database: a dbt project, or a command whose output is a schema. */

import type { ReportProblem } from '../../../base/problems.ts';
import { withoutUndefined } from '../../../base/without-undefined.ts';
import type { LibraryRequest, Program } from '../../contract.ts';
import type { DbtProject, DuckDbProgram } from '../../duckdb-contract.ts';
import { DBT_REQUIREMENTS, DUCKDB_REQUIREMENT } from '../duckdb/default-libraries.ts';
import { schemaProblem } from '../duckdb/names.ts';
import type { TaskSpec, UsableDocument } from './document-schema.ts';
import type { Task } from './job.ts';
import { firstNameOf } from './job-names.ts';
import type { DbtSpec } from './task-fields.ts';

/** dbt takes 350 MiB for a large project before DuckDB has read a row. */
const MEMORY_MIB_DEFAULT = 1_024;

/** @returns undefined if the task has no private database */
export function parseDuckDb(document: UsableDocument, spec: TaskSpec, at: string, refuse: ReportProblem): Program | undefined {
  const { run, output } = spec;
  const named = typeof output === 'object' && 'schema' in output ? output.schema : undefined;
  if (run?.dbt === undefined && !(run?.command && named)) return undefined;
  const schema = (named ?? firstNameOf(document).replace(/\W/g, '_')).toLowerCase();
  const problem = schemaProblem(schema);
  if (problem) refuse(`${at}.output`, `can't be the schema ${schema}, ${problem}; write { "schema": … } with another name`);
  const dbt = run.dbt === undefined ? undefined : dbtProjectOf(run.dbt);
  const program: DuckDbProgram = { kind: 'command', command: run.command ?? commandOf(dbt!), duckdb: { schema, ...(dbt && { dbt }) } };
  return program;
}

function dbtProjectOf(given: DbtSpec): DbtProject {
  const fields: Exclude<DbtSpec, string> = typeof given === 'object' ? given : { project: given };
  const { select, exclude, target = 'prod', ...others } = fields;
  const joined = (selection: string | string[] = []): string | undefined => [selection].flat().join(' ').trim() || undefined;
  return withoutUndefined({ ...others, select: joined(select), exclude: joined(exclude), target });
}

/** People see this as the task's program. The runner starts dbt through the driver in duckdb/python. */
const commandOf = ({ project, select, exclude, fullRefresh }: DbtProject): string[] => [
  ...['dbt', 'build', '--project-dir', project],
  ...(select ? ['--select', select] : []),
  ...(exclude ? ['--exclude', exclude] : []),
  ...(fullRefresh ? ['--full-refresh'] : []),
];

export function completeDuckDb(task: Task, { duckdb }: DuckDbProgram, document: UsableDocument, refuse: ReportProblem): void {
  const spec = document.tasks[task.name]!;
  const { memoryMiB = Math.min(MEMORY_MIB_DEFAULT, task.memoryMiBMax ?? MEMORY_MIB_DEFAULT) } = spec.resources;
  task.resources = { ...task.resources, memoryMiB };
  task.backup.enabled = false;
  const requirements = spec.requirements ?? (spec.image === undefined ? document.requirements : false);
  const wanted = duckdb.dbt ? DBT_REQUIREMENTS : [DUCKDB_REQUIREMENT];
  const isDefault = requirements === undefined || requirements === 'auto';
  if (Array.isArray(requirements)) task.libraries = withRequirements(requirements, wanted);
  else if (duckdb.dbt && isDefault) task.libraries = withRequirements([], wanted);
  for (const [port, input] of Object.entries(duckdb.dbt ? task.inputs : {}))
    if (input.kind === 'table' && port !== 'input')
      refuse(`tasks.${task.name}.inputs.${port}`, 'is a table; a dbt project reads the SQL tables that it names as sources');
}

const packageOf = (requirement: string): string => /^[\w.-]*/.exec(requirement)![0].toLowerCase().replaceAll('_', '-');

/** Adds the wanted packages, unless the document lists a version of its own. */
function withRequirements(listed: readonly string[], wanted: readonly string[]): LibraryRequest {
  const named = new Set(listed.map(packageOf));
  return { requirements: [...listed, ...wanted.filter((requirement) => !named.has(packageOf(requirement)))] };
}
