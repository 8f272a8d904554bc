/** The stored data that a job reads and publishes, as far as its document tells. */

import { allCopiesIn } from '../../mirror-contract.ts';
import type { TableDestination } from '../../tables-contract.ts';
import { recordedPartition } from '../../tables-contract.ts';
import { publishedSchemaOf } from '../kinds/program-facts.ts';
import { fileSourcesOf, sqlSource, sqlTablesOf } from './inputs.ts';
import { type Job, publishedOutput, type SourceOf, type Task } from './job.ts';

export type DeclaredInput = SourceOf<'pattern' | 'sql'>;
export type DeclaredOutput = { task: string } & ({ kind: 'directory'; directory: string } | ({ kind: 'table' } & TableDestination));

export const storedInputsOf = (task: Task): DeclaredInput[] => [
  ...fileSourcesOf(task).map((file): DeclaredInput => ({ kind: 'pattern', file })),
  ...sqlTablesOf(task).map(([, table]) => sqlSource(table)),
];

/** Tasks with `when` are left out, because no output is made from what they read. @param job linked to its tables */
export const declaredInputs = (job: Job): DeclaredInput[] =>
  Object.values(job.tasks)
    .filter(({ when }) => when === undefined)
    .flatMap(storedInputsOf);

export const declaredOutputs = (job: Job): DeclaredOutput[] => Object.values(job.tasks).flatMap(outputsOfTask);

function outputsOfTask(task: Task): DeclaredOutput[] {
  const { name, program, load } = task;
  const outputs: DeclaredOutput[] = [];
  const files = publishedOutput(task);
  if (files) outputs.push({ kind: 'directory', task: name, directory: files.directory });
  const schema = publishedSchemaOf(program);
  if (schema !== undefined) outputs.push({ kind: 'table', task: name, table: allCopiesIn(schema) });
  for (const table of task.lastRun?.writes ?? []) outputs.push({ kind: 'table', task: name, table });
  if (load) outputs.push({ kind: 'table', task: name, ...load, ...(load.batch && { partition: recordedPartition(load) }) });
  return outputs;
}
