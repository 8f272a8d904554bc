import { isOutsidePath, parseOutsidePath } from '../../../datasets/core/outside-path.ts';
import { connectionOf } from '../kinds/program-facts.ts';
import type { ConnectionUse } from '../kinds/program-kind.ts';
import { fileSourcesOf } from './inputs.ts';
import type { Task } from './job.ts';

/** The connections that a task uses. */
export function connectionsOf(task: Task): ConnectionUse[] {
  const { program, uses = [] } = task;
  const buckets = fileSourcesOf(task)
    .map(({ filePattern }) => filePattern)
    .filter(isOutsidePath);
  const own = connectionOf(program);
  return [
    ...uses.map((name) => ({ name })),
    ...buckets.map((path) => ({ name: parseOutsidePath(path).connection, as: 'bucket' as const })),
    ...(own ? [own] : []),
  ];
}
