/**
 * The JSON form of a plan: the input format of signatures and of the hashes in records, and the form in which workflows send tasks. A stored hash
 * can't be computed again without its input, so the format never changes, not even the order of a task's fields. A new field passes through, and
 * must be absent unless the document uses it.
 */

import { withoutUndefined } from '../../../base/without-undefined.ts';
import { isOperator, type Operator, type Program, USER_KINDS, usesConnection } from '../../contract.ts';
import { type FilesInput, type Input, type Job, ownerOf, type Task } from './job.ts';
import { decodeInput, type EncodedFilesSource, type EncodedInput, type EncodedTableSource, encodeSource } from './source-encoding.ts';

export type EncodedProgram<P extends Program = Program> = P extends Program
  ? Omit<P, 'kind'> & { kind?: never } & (P extends Operator ? { operator: P['kind'] } : unknown)
  : never;

interface EncodedInputs {
  sideInputs?: Record<string, FilesInput>;
  tables?: Record<string, EncodedTableSource>;
  fileInputs?: Record<string, EncodedFilesSource>;
}

/** It lacks what only tunes a task. The planner's requests have that beside it. */
export interface EncodedTask extends EncodedInputs, Omit<Task, 'owner' | 'program' | 'inputs' | 'isUnsized' | 'wantsBackups' | 'checks'> {
  program: EncodedProgram;
  input: { kind: 'none' } | Extract<Input, { kind: 'files' | 'shuffle' }>;
}

export type EncodedJob = Omit<Job, 'tasks'> & { tasks: Record<string, EncodedTask> };

const FIELD_BY_KIND = { files: 'sideInputs', table: 'tables', local: 'fileInputs' } as const;
const FIRST_FIELDS = ['name', 'program', 'package', 'programs'];
const FIRST_FIELDS_OF_CONNECTION = [...FIRST_FIELDS, 'instances', 'resources', 'backup', 'input', 'output', 'labels', 'atOnce'].concat([
  'maxAttempts',
  'timeoutMs',
  'memoryMiBMax',
  'retryDelayMs',
  'when',
]);

export function encodeProgram<P extends Program>(program: P): EncodedProgram<P> {
  const { kind, ...fields } = program;
  return (isOperator(program) ? { operator: kind, ...fields } : fields) as EncodedProgram<P>;
}

export function decodeProgram(encoded: EncodedProgram): Program {
  const { operator, ...fields } = encoded as { operator?: string };
  return { kind: operator ?? USER_KINDS.find((kind) => kind in fields), ...fields } as Program;
}

export function encodeTask({ owner, isUnsized: _size, wantsBackups: _backups, checks: _checks, ...task }: Task): EncodedTask {
  // `declared` only reserves the positions of the fields. Without a declared table, `tables` comes last.
  const declared: EncodedInputs = {};
  const entries: Record<string, [port: string, source: unknown][]> = {};
  let main: EncodedTask['input'] = { kind: 'none' };
  for (const [port, input] of Object.entries(task.inputs)) {
    if (input.kind === 'shuffle' || (input.kind === 'files' && port === 'input')) main = input;
    else {
      const field = FIELD_BY_KIND[input.kind];
      (entries[field] ??= []).push([port, input.kind === 'files' ? input : encodeSource(input.source)]);
      if (!(input.kind === 'table' && input.isLinked)) declared[field] = {};
    }
  }
  const first = owner !== task.name && usesConnection(task.program) ? FIRST_FIELDS_OF_CONNECTION : FIRST_FIELDS;
  const fields: Record<string, unknown> = Object.fromEntries(first.map((field) => [field, undefined]));
  for (const [field, value] of Object.entries(task)) {
    if (field === 'output') fields.input = main;
    if (field === 'inputs') Object.assign(fields, declared);
    else fields[field] = value;
  }
  for (const [field, ports] of Object.entries(entries)) fields[field] = Object.fromEntries(ports);
  return withoutUndefined({ ...fields, program: encodeProgram(task.program) }) as EncodedTask;
}

export function decodeTask({ input, ...task }: EncodedTask): Task {
  const inputs: [string, Input][] = input.kind === 'none' ? [] : [['input', input]];
  const fields: Record<string, unknown> = {};
  for (const [field, value] of Object.entries(task)) {
    const kind = (['files', 'table', 'local'] as const).find((each) => FIELD_BY_KIND[each] === field);
    fields[kind ? 'inputs' : field] = value;
    if (!kind) continue;
    for (const [port, source] of Object.entries(value))
      inputs.push([port, decodeInput((kind === 'files' ? source : { kind, source }) as EncodedInput)]);
  }
  return { ...fields, owner: ownerOf(task.name), program: decodeProgram(task.program), inputs: Object.fromEntries(inputs) } as Task;
}

const mapTasks = <From, To>(tasks: Record<string, From>, map: (task: From) => To): Record<string, To> =>
  Object.fromEntries(Object.entries(tasks).map(([name, task]) => [name, map(task)]));

export const encodeJob = (job: Job): EncodedJob => ({ ...job, tasks: mapTasks(job.tasks, encodeTask) });
export const decodeJob = (job: EncodedJob): Job => ({ ...job, tasks: mapTasks(job.tasks, decodeTask) });
