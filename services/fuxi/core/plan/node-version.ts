/** Keeps a job away from nodes before version 0.4, if they would run one of its programs differently. */

import { NODE_LABEL_0_4 } from '../../labels-contract.ts';
import { needsExactValues } from '../document/for-each.ts';
import type { Job, Task } from '../document/job.ts';
import { hasLabels } from '../pool/shapes.ts';
import { stampIn } from '../reuse/file-order.ts';
import { isPythonFunction } from '../reuse/task-definition.ts';

/** Older nodes ignore the original types of Python's tables, `at`, `cache.by`, the order of files and the spelling of numbers, and pull no images. */
export const needsNewNodes = ({ tasks }: Job): boolean =>
  Object.values(tasks).some(
    (task) =>
      isPythonFunction(task.program) ||
      task.fixedPaths ||
      task.cacheKey ||
      stampIn(task.package ?? task.programs) ||
      needsExactValues(task) ||
      (task.image && hasLabels(task.labels ?? {}, NODE_LABEL_0_4)),
  );

/** All tasks of such a job get the label, because only tasks with equal labels inherit each other's containers. */
export const onNewNodes = (task: Task): Task => ({ ...task, labels: { ...NODE_LABEL_0_4, ...task.labels } });
