/** The results of checks and the warnings of a run, as Shennong records them. */

import { type JobProgress, type TestCounts, testedTableKey } from '../../progress-contract.ts';
import { countChecks, isWarning, withoutCount } from '../document/checks.ts';
import type { Job } from '../document/job.ts';
import { withoutIds } from '../task-master/failure-cause.ts';
import { splitNote } from './warnings.ts';

interface RecordedWarning {
  key: string;
  text: string;
}

const WARNINGS_MAX = 20;
const TEXT_LENGTH_MAX = 500;
const KEY_LENGTH_MAX = 300;
/** Matches counts, sizes, dates and times, with the noun or unit that follows, but not the digits of a name such as `sql-1`. */
const NUMBER = /(\d{4}-\d\d-\d\d|(?<![\w-])\d)[\d.,:TZ-]*( [A-Za-z]+)?/g;

/** @param problemsOf as in `JobState` @returns by the name of the checked task or `testedTableKey`; undefined if no check has a result */
export function checkCountsOf(
  { tasks }: Job,
  problemsOf: (task: string) => string[] | undefined,
  built: JobProgress['built'] = {},
): Record<string, TestCounts> | undefined {
  const entries = Object.values(tasks).flatMap(({ name, checksOf, checks }): [string, TestCounts][] => {
    const problems = checks && problemsOf(name);
    if (!problems || checksOf === undefined) return [];
    const warned = problems.filter(isWarning).length;
    // The planner may add a check of its own.
    const passed = Math.max(0, countChecks(checks) - problems.length);
    return [[checksOf, { passed, warned, failed: problems.length - warned }]];
  });
  for (const [task, tables] of Object.entries(built))
    for (const { table, tests } of tables) if (tests) entries.push([testedTableKey(task, table), tests]);
  return entries.length > 0 ? Object.fromEntries(entries) : undefined;
}

/** Those of checks come first. @param warnings as in the job's result */
export function recordedWarnings(warnings: readonly string[]): RecordedWarning[] | undefined {
  const ofChecks: RecordedWarning[] = [];
  const others: RecordedWarning[] = [];
  for (const text of warnings) {
    if (isWarning(splitNote(text).text)) ofChecks.push({ key: withoutCount(text), text });
    else others.push({ key: withoutIds(text).replace(NUMBER, '#'), text });
  }
  const bounded = [...ofChecks, ...others].map(({ key, text }) => ({
    key: key.slice(0, KEY_LENGTH_MAX),
    text: text.slice(0, TEXT_LENGTH_MAX),
  }));
  const distinct = [...new Map(bounded.map((warning) => [warning.key, warning])).values()];
  return distinct.length > 0 ? distinct.slice(0, WARNINGS_MAX) : undefined;
}
