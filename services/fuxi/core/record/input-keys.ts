/** The keys that a task's inputs have in its record. */
import type { Input, Source, Task } from '../document/job.ts';
import { type DependencyKey, keyOf } from './dependency.ts';

export function keysOfInput(input: Input | undefined): DependencyKey[] {
  if (!input || input.kind === 'shuffle') return [];
  return keysOfSource(input.kind === 'files' ? { kind: 'files', files: input.sources } : input.source);
}

function keysOfSource(source: Source): DependencyKey[] {
  switch (source.kind) {
    case 'tree':
      return [keyOf('tree', source.task)];
    case 'tree-table':
      return [keyOf('tree', source.writer)];
    case 'pattern':
      return [keyOf('pattern', source.file.filePattern)];
    case 'task':
      return [keyOf(source.isRejected ? 'rejected' : 'output', source.task)];
    case 'sql':
      return [keyOf('table', source.table.sqlTable)];
    case 'files':
      return source.files.map(({ filePattern }) => keyOf('pattern', filePattern));
  }
}

/** The inputs that each call gets whole. */
export const sharedInputKeys = ({ inputs: { input: _main, ...others } }: Task): DependencyKey[] =>
  Object.values(others).flatMap(keysOfInput);

/** The files that are a task's rows, unless its calls also get them whole. */
export const ownInputKeys = (task: Task): DependencyKey[] =>
  keysOfInput(task.inputs.input).filter((key) => !sharedInputKeys(task).includes(key));
