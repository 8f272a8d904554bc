/** The stored data that a job reads and publishes, as far as its document tells. */

import { allCopiesIn } from '../../mirror-contract.ts';
import type { TableDestination } from '../../tables-contract.ts';
import { recordedPartition } from '../../tables-contract.ts';
import { fileSourcesOf, sqlTablesOf } from './inputs.ts';
import { type Job, publishedOutput, type SqlTableSource } from './job.ts';

export type DeclaredInput = { filePattern: string } | SqlTableSource;
export type DeclaredOutput = { task: string } & ({ directory: string } | TableDestination);

/** Tasks with `when` are left out, because no output is made from what they read. @param job linked to its tables */
export const declaredInputs = (job: Job): DeclaredInput[] =>
  Object.values(job.tasks)
    .filter(({ when }) => when === undefined)
    .flatMap((task) => [...fileSourcesOf(task), ...sqlTablesOf(task).map(([, table]) => table)]);

export const declaredOutputs = (job: Job): DeclaredOutput[] =>
  Object.values(job.tasks).flatMap((task) => {
    const files = publishedOutput(task);
    return [
      ...(files ? [{ task: task.name, directory: files.directory }] : []),
      ...(task.program.kind === 'mirror' ? [{ task: task.name, table: allCopiesIn(task.program.schema) }] : []),
      ...(task.load ? [{ task: task.name, ...task.load, ...(task.load.batch && { partition: recordedPartition(task.load) }) }] : []),
    ];
  });
