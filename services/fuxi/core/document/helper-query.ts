import { ATTEMPTS_DEFAULT } from '../task-master/failure-policy.ts';
import type { Task } from './job.ts';

/** A SQL task that Fuxi adds to a job on behalf of another task. */
export const helperQueryOf = ({ resources, labels, backup, programs, package: archive }: Task, name: string, sql: string): Task => ({
  name,
  program: { sql },
  ...(archive === undefined ? {} : { package: archive }),
  ...(programs === undefined ? {} : { programs }),
  instances: 'auto',
  resources: { cpu: 1, memoryMiB: Math.max(256, resources.memoryMiB), virtual: {} },
  ...(labels ? { labels } : {}),
  maxAttempts: ATTEMPTS_DEFAULT,
  backup,
  input: { kind: 'none' },
  output: { kind: 'none' },
});
