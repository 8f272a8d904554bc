/** Looks up in a task's plan which files and ranges one instance reads. */
import type { SplitsFile, TableFormat } from '../../datasets/contract.ts';
import { TABLE_FORMATS } from '../../datasets/contract.ts';
import type { FileInput } from '../../datasets/files/input-files.ts';
import { readSplits } from '../../datasets/files/read-splits.ts';
import { FuxiError, type TaskInput } from '../contract.ts';
import type { RunnerServices } from '../runner/runner-services.ts';

type FilesInput = TaskInput & { kind: 'files' };

/** The files of a task's input, and the part of them that one instance reads. */
export interface PlannedInput {
  plan: SplitsFile;
  /** The index of the part in `plan.instances`. */
  part: number;
  ranges: SplitsFile['instances'][number];
  isParquet: boolean;
  countsRows: boolean;
  files(): Promise<FileInput>;
}

export async function planInput(input: FilesInput, instance: number, services: RunnerServices): Promise<PlannedInput> {
  const plan = typeof input.splits === 'string' ? await cachedSplits(input.splits, services) : input.splits;
  const part = input.isWhole ? 0 : instance;
  const ranges = plan.instances[part] ?? (plan.files.length === 0 ? [] : undefined);
  if (!ranges) throw new FuxiError('InputNotFound', `the list of splits has no instance ${instance}`);
  const isParquet = input.format.kind === 'parquet';
  return { plan, part, ranges, isParquet, countsRows: input.countsRows === true, files: () => services.fileInput(input.format) };
}

/** The input of a function, or of a command with `stdin`. Errors: InvalidJob if it is not a table. */
export async function planTableInput(input: TaskInput, instance: number, services: RunnerServices): Promise<PlannedInput | undefined> {
  if (input.kind === 'none') return undefined;
  if (input.kind !== 'files' || !TABLE_FORMATS.includes(input.format.kind as TableFormat))
    throw new FuxiError('InvalidJob', `the program reads a table, so its input must have one of the formats ${TABLE_FORMATS.join(', ')}`);
  return planInput(input, instance, services);
}

async function cachedSplits(path: string, services: RunnerServices): Promise<SplitsFile> {
  services.splits ??= new Map();
  if (!services.splits.has(path)) services.splits.set(path, await readSplits(await services.pangu(), path));
  return services.splits.get(path)!;
}

/** Whether this is the first instance of a task whose input has no rows, as far as the plan shows. */
export const isFirstOfEmptyInput = ({ plan, part }: PlannedInput): boolean =>
  part === 0 && plan.instances.every((ranges) => ranges.every(([, , length]) => length === 0));
