/**
 * Turns the `checks` of a task into a SQL task of their own, `<task>.checks`. Its query gives one row of text, a *problem*, for each check that does
 * not pass, so a large table is checked in stages like any other query. A problem begins with the field of its check, such as `warn.notNull`.
 */

import { keepsRows } from '../../../base/output-mode.ts';
import { quoted, quotedName } from '../../../base/sql-quote.ts';
import { schemaOfTable } from '../../mirror-contract.ts';
import type { TaskSpec } from './document-schema.ts';
import { helperQueryOf } from './helper-task.ts';
import type { Task } from './job.ts';
import { isSqlTableOutput, outputFieldsOf } from './output-list.ts';
import type { CheckList, Checks } from './task-fields.ts';

const WARN_PREFIX = 'warn.';

type TaskOutputs = Readonly<Record<string, Pick<TaskSpec, 'output'>>>;
type AcceptedValue = NonNullable<CheckList['acceptedValues']>[string][number];

export const checksNameOf = (task: string): string => `${task}.checks`;

/** The task that this one checks, if any. The checks of a large table have stages, such as `totals.checks.s1`. */
export const checkedBy = (name: string): string | undefined => /^([^.]+)\.checks(\.|$)/.exec(name)?.[1];

export function checksOfSpec({ checks, output }: Pick<TaskSpec, 'checks' | 'output'>): Checks | undefined {
  const key = outputFieldsOf({ output }).find((each) => each.key)?.key;
  return key ? { ...checks, key } : checks;
}

/** @param specs the tasks of the document, which `references` may name */
export function checksTaskOf(task: Task, checks: Checks, specs: TaskOutputs): Task {
  return { ...helperQueryOf(task, checksNameOf(task.name), checksQuery(task.name, checks, specs)), checksOf: task.name, checks };
}

export const checksQuery = (task: string, checks: Checks, specs: TaskOutputs = {}): string =>
  allQueriesOf(task, checks, specs).join('\nunion all\n');

/** Each column of `notNull`, `acceptedValues` and `references` is a check, and so is each query. A `key` counts as `unique` and `notNull`. */
export const countChecks = (checks: Checks): number => allQueriesOf('', checks, {}).length;

/** Whether they may read other tables than that of their task. */
export const mayNameTables = (checks: Checks): boolean => [checks, checks.warn].some((list) => list?.sql ?? list?.references);

/** Whether the counts of rows and nulls can decide all of them but `key` and `unique`. */
export const areCountable = ({ sql, acceptedValues, references, warn }: Checks): boolean => !(sql ?? acceptedValues ?? references ?? warn);

const allQueriesOf = (task: string, checks: Checks, specs: TaskOutputs): string[] => [
  ...queriesOf(quotedName(task), checks, '', specs),
  ...queriesOf(quotedName(task), checks.warn ?? {}, WARN_PREFIX, specs),
];

function queriesOf(table: string, checks: Omit<Checks, 'warn'>, prefix: string, specs: TaskOutputs): string[] {
  const { key, unique, notNull = [], acceptedValues = {}, references = {}, rowsMin, rowsMax, sql = [] } = checks;
  const violations = (title: string, query: string): string => violationsOf(prefix + title, query);
  const rowCount = (name: string, condition: string): string =>
    `select ${quoted(`${prefix}${name}: the number of rows is `)} || count(*) as problem from ${table} having count(*) ${condition}`;
  const withoutValue = (check: string, column: string): string =>
    violations(`${check} ${column}: rows without a value`, `from ${table} where ${quotedName(column)} is null`);
  const queries = [sql].flat();
  return [
    ...(key ? [violations(`key ${key.join(', ')}: keys that occur more than once`, duplicateKeys(table, key))] : []),
    ...(key ?? []).map((column) => withoutValue('key', column)),
    ...(unique ? [violations(`unique ${unique.join(', ')}: keys that occur more than once`, duplicateKeys(table, unique))] : []),
    ...notNull.map((column) => withoutValue('notNull', column)),
    ...Object.entries(acceptedValues).map(([column, values]) =>
      violations(`acceptedValues ${column}: rows with another value`, otherValues(table, column, values)),
    ),
    ...Object.entries(references).map(([column, target]) =>
      violations(`references ${column}: rows without a match in ${target}`, unmatchedValues(table, column, target, specs)),
    ),
    ...(rowsMin === undefined ? [] : [rowCount(`rowsMin ${rowsMin}`, `< ${rowsMin}`)]),
    ...(rowsMax === undefined ? [] : [rowCount(`rowsMax ${rowsMax}`, `> ${rowsMax}`)]),
    ...queries.map((query, i) =>
      violations(`sql${queries.length > 1 ? `[${i}]` : ''}: rows that the query returns`, query.replace(/[\s;]+$/, '')),
    ),
  ];
}

/** As in a unique constraint of SQL, a key with a null is no duplicate. */
function duplicateKeys(table: string, columns: readonly string[]): string {
  const names = columns.map(quotedName);
  return `select ${names.join(', ')} from ${table} where ${names.map((name) => `${name} is not null`).join(' and ')} group by all having count(*) > 1`;
}

/** A quoted value takes the type of its column. A fraction stays a number, because that cast would round it to an integer column's type. */
const literalOf = (value: AcceptedValue): string =>
  typeof value === 'number' && !Number.isInteger(value) ? String(value) : quoted(String(value));

const otherValues = (table: string, column: string, values: readonly AcceptedValue[]): string =>
  `select ${quotedName(column)} from ${table} where ${quotedName(column)} not in (${values.map(literalOf).join(', ')})`;

function unmatchedValues(table: string, column: string, target: string, specs: TaskOutputs): string {
  const dot = target.lastIndexOf('.');
  const parent = referencedTable(target.slice(0, dot), specs).split('.').map(quotedName).join('.');
  const own = `child.${quotedName(column)}`;
  const referenced = `parent.${quotedName(target.slice(dot + 1))}`;
  return `select ${own} from ${table} as child anti join ${parent} as parent on ${own} = ${referenced} where ${own} is not null`;
}

/** A task that merges, appends or replaces a partition has only some rows of its table. So its name stands for that table, as it will be. */
function referencedTable(name: string, specs: TaskOutputs): string {
  const task = Object.keys(specs).find((each) => each.toLowerCase() === name.toLowerCase());
  const load = outputFieldsOf(specs[task ?? ''] ?? {}).find(isSqlTableOutput);
  if (!load?.table) return name;
  const isPartial = keepsRows(load) || load.partition !== undefined;
  if (!isPartial) return name;
  // Without its schema, the table's name could mean the task again.
  return load.table.includes('.') ? load.table : `${schemaOfTable(load.table)}.${load.table}`;
}

/** A query that counts the rows of `query` and shows one of them, or gives nothing if there are none. */
const violationsOf = (title: string, query: string): string =>
  `select ${quoted(`${title}: `)} || count(*) || ', such as ' || min(to_json(violating_row)::varchar) as problem from (${query}\n) as violating_row having count(*) > 0`;

export const isWarning = (problem: string): boolean => problem.startsWith(WARN_PREFIX);

/** The text of a problem without the row that `violationsOf` has put after it. */
export const withoutExample = (problem: string): string => problem.replace(/(?<=: \d+), such as .*/s, '');

/** What stays the same from run to run, of a problem without its example. */
export const withoutCount = (problem: string): string => problem.replace(/(:| is) \d+$/, '');

/** Puts the examples back into a message about checks. */
export const withExamples = (message: string, problems: readonly string[]): string =>
  message.replace(/.+/g, (line) => {
    const problem = problems.find((each) => line.endsWith(` ${withoutExample(each)}`) || line === withoutExample(each)) ?? '';
    return line + problem.slice(withoutExample(problem).length);
  });
