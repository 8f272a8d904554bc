/** `forEach` runs one instance of a task for each item of a list, each combination of a grid, or each row of an earlier task. */
import { isLiteral, jsonNumber, stringifyWithLiterals } from '../../../base/number-literals.ts';
import type { ReportProblem } from '../../../base/problems.ts';
import type { InstanceValues, JsonValue } from '../../contract.ts';

/** A grid stays unexpanded in the job, because its combinations could exceed a payload. */
export type ForEach = { list: InstanceValues[] } | { grid: Record<string, JsonValue[]> } | { task: string };

/** Whether the values are the rows of an earlier task. The plan's hash has `forEach` as it is, so it has no `kind`. */
export const isFromTask = (forEach: ForEach | undefined): forEach is { task: string } => forEach !== undefined && 'task' in forEach;

/** With more values, the progress reports of a task's TaskMasters could exceed the signals that Temporal allows. */
export const FOR_EACH_MAX = 50_000;

/** The name of the value if a list has plain values instead of objects. */
const ITEM = 'item';
const VALUE_NAME = /^[A-Za-z_]\w*$/;

const isObject = (value: JsonValue): value is InstanceValues =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !isLiteral(value);

/** YAML also has values such as `.inf`, which JSON would turn into null. */
export const isJson = (value: unknown): boolean =>
  typeof value === 'object' ? Object.values(value ?? {}).every(isJson) : typeof value !== 'number' || Math.abs(value) <= Number.MAX_VALUE;

export function parseForEach(given: string | JsonValue[] | Record<string, JsonValue[]>, at: string, refuse: ReportProblem): ForEach {
  if (typeof given === 'string') return { task: given };
  const forEach = Array.isArray(given)
    ? { list: given.every(isObject) ? given : given.map((item) => ({ [ITEM]: item })) }
    : { grid: given };
  const names = forEach.grid ? Object.keys(forEach.grid) : forEach.list.flatMap((values) => Object.keys(values));
  const count = countOf(forEach);
  const problem = valueNamesProblem(names);
  if (problem) refuse(at, problem);
  if (forEach.grid && names.length === 0) refuse(at, 'must have a list of values, such as { "rate": [1, 10] }');
  if (count > FOR_EACH_MAX) refuse(at, `gives ${count} instances; at most ${FOR_EACH_MAX} are allowed`);
  return forEach;
}

/** The names become keyword arguments and environment variables. */
export function valueNamesProblem(names: readonly string[]): string | undefined {
  const invalid = names.find((name) => !VALUE_NAME.test(name));
  return invalid === undefined
    ? undefined
    : `has the name "${invalid}", but a name has letters, digits and "_", and does not begin with a digit`;
}

export const countOf = (forEach: Exclude<ForEach, { task: string }>): number =>
  'list' in forEach ? forEach.list.length : Object.values(forEach.grid).reduce((count, { length }) => count * length, 1);

/** The values of each instance. In a grid, the last name changes fastest. */
export function valuesOf(forEach: Exclude<ForEach, { task: string }>): InstanceValues[] {
  if ('list' in forEach) return forEach.list;
  if (countOf(forEach) === 0) return [];
  return Object.entries(forEach.grid).reduce<InstanceValues[]>(
    (combinations, [name, values]) => combinations.flatMap((earlier) => values.map((value) => ({ ...earlier, [name]: value }))),
    [{}],
  );
}

/** A value as a command gets it: text and numbers as they were written, and anything else as JSON. */
export const valueText = (value: JsonValue): string =>
  typeof value === 'string' ? value : isLiteral(value) ? value.$number : stringifyWithLiterals(value, jsonNumber);

export const describeValues = (values: InstanceValues): string =>
  Object.entries(values)
    .map(([name, value]) => `${name}=${stringifyWithLiterals(value)}`)
    .join(' ');
