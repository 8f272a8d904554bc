/**
 * Turns the `checks` of a task into a SQL task of their own, `<task>.checks`. Its query gives one row of text for each check that fails, so a large
 * table is checked in stages like any other query, and the job fails if there is a row.
 */

import { quoted, quotedName } from '../../../base/sql-quote.ts';
import type { TaskSpec } from './document-schema.ts';
import { helperQueryOf } from './helper-task.ts';
import type { Task } from './job.ts';
import { outputFieldsOf } from './output-list.ts';
import type { Checks } from './task-fields.ts';

export const checksNameOf = (task: string): string => `${task}.checks`;

export function checksOfSpec({ checks, output }: Pick<TaskSpec, 'checks' | 'output'>): Checks | undefined {
  const key = outputFieldsOf({ output }).find((each) => each.key)?.key;
  return key ? { ...checks, key } : checks;
}

export function checksTaskOf(task: Task, checks: Checks): Task {
  return { ...helperQueryOf(task, checksNameOf(task.name), checksQuery(task.name, checks)), checksOf: task.name, checks };
}

export function checksQuery(task: string, { key, unique, notNull = [], rowsMin, rowsMax, sql = [] }: Checks): string {
  const table = quotedName(task);
  const rowCount = (name: string, condition: string): string =>
    `select ${quoted(`${name}: the number of rows is `)} || count(*) as problem from ${table} having count(*) ${condition}`;
  const withoutValue = (check: string, column: string): string =>
    violations(`${check} ${column}: rows without a value`, `from ${table} where ${quotedName(column)} is null`);
  const queries = [sql].flat();
  return [
    ...(key ? [violations(`key ${key.join(', ')}: keys that occur more than once`, duplicateKeys(table, key))] : []),
    ...(key ?? []).map((column) => withoutValue('key', column)),
    ...(unique ? [violations(`unique ${unique.join(', ')}: keys that occur more than once`, duplicateKeys(table, unique))] : []),
    ...notNull.map((column) => withoutValue('notNull', column)),
    ...(rowsMin === undefined ? [] : [rowCount(`rowsMin ${rowsMin}`, `< ${rowsMin}`)]),
    ...(rowsMax === undefined ? [] : [rowCount(`rowsMax ${rowsMax}`, `> ${rowsMax}`)]),
    ...queries.map((query, i) =>
      violations(`sql${queries.length > 1 ? `[${i}]` : ''}: rows that the query returns`, query.replace(/[\s;]+$/, '')),
    ),
  ].join('\nunion all\n');
}

/** As in a unique constraint of SQL, a key with a null is no duplicate. */
function duplicateKeys(table: string, columns: readonly string[]): string {
  const names = columns.map(quotedName);
  return `select ${names.join(', ')} from ${table} where ${names.map((name) => `${name} is not null`).join(' and ')} group by all having count(*) > 1`;
}

/** A query that counts the rows of `query` and shows one of them, or gives nothing if there are none. */
const violations = (title: string, query: string): string =>
  `select ${quoted(`${title}: `)} || count(*) || ', such as ' || min(to_json(violating_row)::varchar) as problem from (${query}\n) as violating_row having count(*) > 0`;

/** The text of a failed check without the row that `violations` has put after it. */
export const withoutExample = (problem: string): string => problem.replace(/(?<=: \d+), such as .*/s, '');

/** Puts the examples back into a message about failed checks. */
export const withExamples = (message: string, problems: readonly string[]): string =>
  message.replace(/.+/g, (line) => {
    const problem = problems.find((each) => line.endsWith(withoutExample(each))) ?? '';
    return line + problem.slice(withoutExample(problem).length);
  });
