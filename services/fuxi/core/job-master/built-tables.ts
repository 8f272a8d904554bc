/** The tables and views that a task builds, of which only its run knows. */
import { formatCount, quantity } from '../../../base/units.ts';
import type { BuiltTable, TestCounts } from '../../progress-contract.ts';

export function sumTests(counts: readonly (TestCounts | undefined)[]): TestCounts {
  const sum = (result: keyof TestCounts): number => counts.reduce((total, each) => total + (each?.[result] ?? 0), 0);
  return { passed: sum('passed'), warned: sum('warned'), failed: sum('failed') };
}

/** Such as `4 passed, 1 warned`. Empty if no test has run. */
export const describeTests = (tests: TestCounts | undefined): string =>
  (['failed', 'warned', 'passed'] as const)
    .flatMap((result) => (tests?.[result] ? `${formatCount(tests[result])} ${result}` : []))
    .join(', ');

/** Such as `9 tables and views, 2 changed; tests: 20 passed`. */
export function describeBuilt(reported: readonly BuiltTable[]): string {
  const tables = reported.filter(({ state }) => state !== 'tested');
  const count = (state: BuiltTable['state']): number => tables.filter((table) => table.state === state).length;
  const all = tables.length === 1 ? '1 table or view' : `${formatCount(tables.length)} tables and views`;
  const parts = [count('built') < tables.length ? `${formatCount(count('built'))} of ${all} built` : all];
  if (count('failed') > 0) parts.push(`${formatCount(count('failed'))} failed`);
  if (tables.some(({ isChanged }) => isChanged !== undefined))
    parts.push(`${formatCount(tables.filter(({ isChanged }) => isChanged).length)} changed`);
  const tests = describeTests(sumTests(reported.map((table) => table.tests)));
  return parts.join(', ') + (tests && `; tests: ${tests}`);
}

export const describeState = ({ state, isChanged }: BuiltTable): string => (isChanged === false ? 'unchanged' : state);

/** The name, the kind, the state, the rows and the results of the tests. */
export function builtCells(built: BuiltTable): string[] {
  const { table, kind, rows, tests } = built;
  return [table, kind, describeState(built), rows === undefined ? '' : formatCount(rows), describeTests(tests)];
}

const urgencyOf = ({ state, tests }: BuiltTable): number =>
  state === 'failed' || tests?.failed ? 3 : state === 'running' ? 2 : tests?.warned ? 1 : 0;

/** At most `max` tables: those that have failed, run or warn come first. */
export function shownTables(tables: readonly BuiltTable[], max: number): { shown: BuiltTable[]; more: string | undefined } {
  const shown = tables.toSorted((a, b) => urgencyOf(b) - urgencyOf(a)).slice(0, max);
  return { shown, more: tables.length > max ? `and ${quantity(tables.length - max, 'other')}` : undefined };
}
