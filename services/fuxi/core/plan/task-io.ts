/** Resolves the input and output locations of a task from the job's plan, within the private directory of the job's run. */

import {
  type OneOutput,
  outputDirectory,
  outputsOf,
  rangesDirectory,
  type TaskInput,
  type TaskOutput,
  type Winners,
} from '../../contract.ts';
import { type Job, type OneDestination, outputTo, type Task } from '../document/job.ts';
import { isStepTable } from '../job-master/pipelines.ts';
import type { PlannedJob } from './planned-job.ts';

interface PlannedRun {
  runId: string;
  job: Job;
  planned: PlannedJob;
}

/** Builds a task's input. `winners` returns, for each upstream task, the attempts whose output is to be read. */
export function taskInputOf(
  { runId, job, planned }: PlannedRun,
  { name, inputs: { input } }: Task,
  winners: (source: string) => Winners,
): TaskInput {
  const { splits, table, instances } = planned.tasks[name]!;
  if (table) return { kind: 'files', splits: splits!, ...table };
  if (input?.kind === 'files') return { kind: 'files', splits: splits!, format: input.format };
  if (input?.kind !== 'shuffle') return { kind: 'none' };
  const from = input.from.map((source) => {
    const { output, position } = outputTo(job.tasks[source]!, name)!;
    const directory = outputDirectory(runId, source, hasOneOutput(job.tasks[source]!) ? 0 : position);
    return { task: source, directory, winners: winners(source), by: output.by ?? 'hash' };
  });
  if (!from.some(({ by }) => by === 'range')) return { kind: 'shuffle', from };
  return { kind: 'shuffle', from, ranges: { directory: rangesDirectory(runId, name), count: instances } };
}

/** A stage of a SQL query writes one output, which all downstream tasks read. The query's plan says which rows each of them takes. */
const hasOneOutput = ({ program, output }: Task): boolean =>
  program.kind === 'query' && outputsOf<OneDestination>(output).every(({ kind }) => kind === 'shuffle');

/**
 * Builds a task's output. A shuffle with `asIs` skips the program's combiner. In a one-to-one shuffle to a command, lines are `verbatim`: they keep a
 * `\r` or a tab at their end.
 */
export function taskOutputOf({ runId, job, planned }: PlannedRun, task: Task): TaskOutput {
  const outputs = outputsOf<OneDestination>(task.output).map((output, position): OneOutput => {
    const directory = outputDirectory(runId, task.name, position);
    if (output.kind === 'files' && output.isTree) return { kind: 'files', directory, isTree: true };
    if (output.kind === 'table' || (output.kind === 'files' && isStepTable(output.directory)))
      return { kind: 'files', directory, format: 'parquet', isTable: true };
    if (output.kind === 'files') return { kind: 'files', directory, ...(output.format ? { format: output.format } : {}) };
    const by = output.by ?? 'hash';
    const partitions = by === 'hash' ? planned.tasks[output.to]!.instances : 1;
    const isVerbatim = by === 'one-to-one' && job.tasks[output.to]!.program.kind === 'command';
    return {
      kind: 'shuffle',
      directory,
      partitions,
      by,
      ...(output.asIs ? { asIs: true } : {}),
      ...(isVerbatim ? { verbatim: true } : {}),
    };
  });
  return outputs.length > 1 && !hasOneOutput(task) ? { kind: 'several', outputs } : (outputs[0] ?? { kind: 'none' });
}
