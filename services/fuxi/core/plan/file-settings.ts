/** What a TaskMaster tells the nodes about a task's files and saved work (files-contract.ts). */

import { type FileSettings, type Narrowing, savedDirectory } from '../../files-contract.ts';
import { hasInput, tablesOf } from '../document/inputs.ts';
import { isDivided, mayReject, publishedOutput, type Task } from '../document/job.ts';
import { hasOwnProcess } from '../document/task-options.ts';
import { versionsByName } from '../record/key-names.ts';
import { expectsFailures } from '../task-master/retry-rules.ts';
import { failuresAllowed } from '../task-master/task-limits.ts';
import type { PlannedTask } from './planned-job.ts';

/** An instance of a table that rejects more rows, and more than its share, fails as a whole. */
const REJECTED_ROWS_MAX = 1_000;

export function hasFileSettings(task: Task): boolean {
  const hasNamedTable = hasOwnProcess(task.program) && Object.keys(tablesOf(task)).some((name) => name !== 'input');
  return (
    Boolean(hasInput(task, 'local') || task.graceMs || publishedOutput(task)?.isTree) || hasNamedTable || isDivided(task) || mayReject(task)
  );
}

export function fileSettingsOf(task: Task, { fileInputs, inputFiles }: PlannedTask): FileSettings {
  return {
    ...(fileInputs && { fileInputs }),
    ...(task.fixedPaths && { fixedPaths: task.fixedPaths }),
    ...(task.graceMs && { graceMs: task.graceMs }),
    ...(isDivided(task) && { isDivided: true }),
    ...(mayReject(task) && { narrowing: narrowingOf(task, inputFiles) }),
  };
}

function narrowingOf(task: Task, files: number): Narrowing {
  const { mayFail, maxAttempts, retryDelayMs = 0, batchFiles } = task;
  return {
    rowsMax: batchFiles ? failuresAllowed(mayFail, files) : Math.max(REJECTED_ROWS_MAX, failuresAllowed(mayFail, 0)),
    share: typeof mayFail === 'string' ? Number.parseFloat(mayFail) / 100 : 0,
    tries: expectsFailures(task) ? maxAttempts : Math.min(2, maxAttempts),
    delayMs: retryDelayMs,
  };
}

/** A changed program or input gives another directory. A retry removes the work that rests on tasks which run again (failed-run.ts). */
export function workDirectoryOf(runId: string, task: string, { programs, fingerprints, instances }: PlannedTask): string {
  // FNV-1a with 64 bits, since a workflow has no node:crypto.
  let hash = 0xcbf29ce484222325n;
  const records = [programs, fingerprints].map((versions) => versions && versionsByName(versions));
  for (const each of JSON.stringify([...records, instances]))
    hash = BigInt.asUintN(64, (hash ^ BigInt(each.codePointAt(0)!)) * 0x100000001b3n);
  return `${savedDirectory(runId, task)}/${hash.toString(16)}`;
}
