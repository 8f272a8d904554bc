/** A task with `tables` in its input and a `schema` as its output is a mirror. It has no `run`. */

import type { ReportProblem } from '../../../base/problems.ts';
import {
  type ColumnChoice,
  columnPatternProblem,
  isUserSchema,
  type MirrorProgram,
  parseCopyType,
  patternProblem,
  schemaOfTable,
  TYPE_PROBLEM,
} from '../../mirror-contract.ts';
import { publishedSchemaOf, publishesAnywhere } from '../kinds/program-facts.ts';
import { ATTEMPTS_DEFAULT } from '../task-master/failure-policy.ts';
import { connectionSettings } from './connection-fields.ts';
import type { TaskSpec } from './document-schema.ts';
import { sqlTablesOf } from './inputs.ts';
import type { Job, Task } from './job.ts';
import { outputFieldsOf } from './output-list.ts';

/** A migration of many steps can make a mirror give way several times. */
const MIRROR_ATTEMPTS_DEFAULT = 10;
/** One instance only watches, so three fit on two cores. */
const INSTANCE_CPU = 0.66;

/** It may still have a `run` with its `tables`, or lack a field, which refusals.ts reports. */
export const isOfMirror = ({ run, input, inputs, output }: Partial<Record<'run' | 'input' | 'inputs' | 'output', unknown>>): boolean =>
  [input, ...Object.values(inputs ?? {})].some((each) => 'tables' in Object(each)) || (run === undefined && 'schema' in Object(output));

export function parseMirror({ input, output }: TaskSpec, at: string, refuse: ReportProblem): MirrorProgram {
  const { connection = '', tables = [], except = [], types = {}, invalid = {} } = typeof input === 'object' ? input : {};
  const { schema = '' } = outputFieldsOf({ output })[0] ?? {};
  const program: MirrorProgram = {
    kind: 'mirror',
    connection,
    tables: [tables].flat(),
    except: [except].flat(),
    schema: schemaOfTable(`${schema}.`),
    ...parseColumnChoice(types, Object.keys(invalid), `${at}.input`, refuse),
  };
  const check = (field: string, problem: string | undefined): void => void (problem && refuse(`${at}.${field}`, problem));
  for (const pattern of program.tables) check('input.tables', patternProblem(pattern, 2, 'orders, public.orders or public.*'));
  for (const pattern of program.except) check('input.except', patternProblem(pattern, 3, 'sessions, tmp_* or users.password_hash'));
  if (!isUserSchema(program.schema)) check('output.schema', 'is a schema of the system; choose another name');
  return program;
}

/** The entries are sorted, so that their order does not change the plan's hash. */
function parseColumnChoice(written: Record<string, string>, invalid: string[], at: string, refuse: ReportProblem): ColumnChoice {
  const typed = Object.keys(written).sort();
  for (const [field, patterns] of Object.entries({ types: typed, invalid }))
    for (const pattern of patterns) {
      const problem = columnPatternProblem(pattern);
      if (problem) refuse(`${at}.${field}`, `${pattern} ${problem}`);
    }
  const types = typed.map((pattern) => {
    const type = parseCopyType(written[pattern]!);
    if (!type) refuse(`${at}.types`, `the type of ${pattern} ${TYPE_PROBLEM}`);
    return [pattern, type];
  });
  return { ...(types.length > 0 && { types: Object.fromEntries(types) }), ...(invalid.length > 0 && { invalid: invalid.toSorted() }) };
}

export function completeMirror(task: Task, spec: TaskSpec): void {
  Object.assign(task, connectionSettings(task, spec));
  task.resources = { ...task.resources, cpu: Math.min(task.resources.cpu, INSTANCE_CPU), virtual: spec.resources.virtual };
  if (task.maxAttempts === ATTEMPTS_DEFAULT) task.maxAttempts = MIRROR_ATTEMPTS_DEFAULT;
}

/** The mirrors and other tasks with a published schema whose tables a task may read. Which tables these are is known only when they have run. */
export function mirrorsOf({ tasks }: Pick<Job, 'tasks'>, task: Task): string[] {
  const schemas = new Set(sqlTablesOf(task).flatMap(([, { sqlTable, at }]) => (at ? [] : schemaOfTable(sqlTable))));
  if (task.when || (schemas.size === 0 && task.checksOf === undefined)) return [];
  return Object.values(tasks).flatMap(({ name, program }) => {
    const schema = publishedSchemaOf(program);
    if (schema === undefined || name === task.name) return [];
    const isNeeded = publishesAnywhere(program) && task.needs?.includes(name);
    return schemas.has(schema) || task.checksOf === name || isNeeded ? name : [];
  });
}
