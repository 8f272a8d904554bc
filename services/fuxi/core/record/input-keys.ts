/** The keys that a task's inputs have in its record. */
import type { Input, Task } from '../document/job.ts';
import { type DependencyKey, keyOf } from './dependency.ts';

export function keysOfInput(input: Input | undefined): DependencyKey[] {
  if (!input || input.kind === 'shuffle') return [];
  if (input.kind === 'local')
    return ['task' in input.source ? keyOf('tree', input.source.task) : keyOf('pattern', input.source.filePattern)];
  const source = input.kind === 'files' ? { files: input.sources } : input.source;
  if ('task' in source) return [keyOf(source.isRejected ? 'rejected' : 'output', source.task)];
  return 'sqlTable' in source ? [keyOf('table', source.sqlTable)] : source.files.map(({ filePattern }) => keyOf('pattern', filePattern));
}

/** The inputs that each call gets whole. */
export const sharedInputKeys = ({ inputs: { input: _main, ...others } }: Task): DependencyKey[] =>
  Object.values(others).flatMap(keysOfInput);

/** The files that are a task's rows, unless its calls also get them whole. */
export const ownInputKeys = (task: Task): DependencyKey[] =>
  keysOfInput(task.inputs.input).filter((key) => !sharedInputKeys(task).includes(key));
