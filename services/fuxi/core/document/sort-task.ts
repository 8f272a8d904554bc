/**
 * Expands a task with the built-in operator `sort` into two tasks. `<task>.parts` sorts each part of the input. `<task>` merges one key range per
 * instance, so its concatenated outputs are sorted. The added name can't collide, because task names in a document have no dot.
 */
import { issueProblems, type ReportProblem } from '../../../base/problems.ts';
import type { RecordFormat } from '../../../datasets/contract.ts';
import type { SortProgram } from '../../contract.ts';
import type { Task } from './job.ts';
import { sortOptionsSchema, sortOrder } from './sort-options.ts';

export function parseSort(options: unknown, at: string, refuse: ReportProblem): SortProgram {
  const parsed = sortOptionsSchema.safeParse(options ?? {});
  for (const { path, message } of parsed.success ? [] : parsed.error.issues.flatMap(issueProblems)) refuse(`${at}.${path}`, message);
  return { kind: 'sort', order: sortOrder(parsed.data ?? sortOptionsSchema.parse({})), format: { kind: 'lines' } };
}

/** Splits a sort task into its two tasks. Call this after the task's pipes are connected. */
export function splitSort(task: Task, program: SortProgram, refuse: ReportProblem): Task[] {
  const { name, inputs, output } = task;
  if (inputs.input?.kind !== 'files' || output.kind !== 'files') {
    refuse(
      `tasks.${name}.run.operator`,
      '"sort" reads files and writes files; add a pipe from files to it, and one from it to a directory',
    );
    return [task];
  }
  const parts = `${name}.parts`;
  const format = inputs.input.format as RecordFormat;
  return [
    { ...task, name: parts, program: { ...program, format }, instances: 'auto', output: { kind: 'shuffle', to: name, by: 'range' } },
    { ...task, program: { ...program, kind: 'merge', format }, inputs: { input: { kind: 'shuffle', from: [parts] } } },
  ];
}
