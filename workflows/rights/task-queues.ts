/** Who owns a task queue, and with it the workflows there that are not Feitian's. */
import type { Operation } from '../../services/zhongkui/contract.ts';
import { ADMINISTRATOR, anyOf, type Need } from './needs.ts';

/** The queue `GROUP/NAME` belongs to that quota group. */
export const groupOfQueue = (queue: string): string | undefined => /^([^/].*)\/[^/]+$/.exec(queue)?.[1];

/** The queue of a deployed pipeline has the name of its service. */
export const isPipelineQueue = (queue: string): boolean => /^pipeline-[\w-]+$/.test(queue);

export function onTaskQueue(operations: readonly Operation[], queue: string): Need {
  const group = groupOfQueue(queue);
  if (group !== undefined) return anyOf(operations, 'fuxi', 'quota', ...group.split('/'));
  return isPipelineQueue(queue) ? anyOf(operations, 'dayu', queue) : ADMINISTRATOR;
}
