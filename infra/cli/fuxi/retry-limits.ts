/** `job retry --with`: changes the fields of a document on which no result depends. */

import { InvalidArgumentError } from 'commander';
import { tryOr } from '../../../services/base/errors.ts';
import { describeProblems } from '../../../services/base/problems.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { UsageError } from '../../terminal/action.ts';
import type { JsonObject } from './job-values.ts';

const TASK_FIELDS = ['resources', 'retry', 'timeout', 'grace', 'atOnce', 'labels', 'backup'];

export interface Limit {
  path: string[];
  value: unknown;
}

export function parseLimit(text: string, earlier: Limit[] = []): Limit[] {
  const [, name = '', value = ''] = /^([\w.-]+)=(.+)$/s.exec(text) ?? [];
  const path = name.split('.');
  if (name !== 'timeout' && !TASK_FIELDS.includes(path[1]!))
    throw new InvalidArgumentError(`Expected TASK.FIELD=VALUE with one of ${TASK_FIELDS.join(', ')}, or the job's timeout=VALUE.`);
  return [...earlier, { path: name === 'timeout' ? path : ['tasks', ...path], value: tryOr(() => JSON.parse(value), value) }];
}

const withValue = (object: unknown, [field, ...rest]: readonly string[], value: unknown): unknown =>
  field === undefined ? value : { ...(object as object), [field]: withValue((object as JsonObject | undefined)?.[field], rest, value) };

/** Errors: UsageError. */
export function withLimits(document: JsonObject, limits: readonly Limit[] = []): JsonObject {
  const tasks = Object.keys(document.tasks ?? {});
  const unknown = limits.find(({ path: [, task] }) => task !== undefined && !tasks.includes(task));
  if (unknown) throw new UsageError(`there is no task "${unknown.path[1]}"; the tasks are ${tasks.join(', ')}`);
  const changed = limits.reduce((all, { path, value }) => withValue(all, path, value) as JsonObject, document);
  const parsed = parseJob(changed);
  if (!parsed.ok) throw new UsageError(describeProblems(parsed.problems));
  return changed;
}
