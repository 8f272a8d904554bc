/** Plans the last stage of a task with `cache.by`, which has the task's name, its whole table, and the state for the next run. */

import { posix } from 'node:path';
import { joinNotes } from '../../../services/base/notes.ts';
import { formatCount, quantity } from '../../../services/base/units.ts';
import { attemptPath } from '../../../services/fuxi/contract.ts';
import type { PlannedTask, TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { ownInputKeys } from '../../../services/fuxi/core/record/input-keys.ts';
import type { Skipping } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { attachmentsIn, rejectedDirectory, savedDirectory } from '../../../services/fuxi/files-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { FINAL_ATTEMPT, rejectedFiles } from '../inputs/output-files.ts';
import { callsHashOf } from '../record/digests.ts';
import { columnsHashOf, digestsHashOf } from '../reuse/earlier-keys.ts';
import type { FuxiServices } from '../services.ts';
import { type FixedInputs, moveFiles, planJoin, type StepToPlan } from './key-step.ts';
import { planAssembly } from './plan-carried.ts';

export async function planLastStage(services: FuxiServices, request: StepToPlan, fixed: FixedInputs): Promise<TaskPlan> {
  const [{ pangu }, { runId, task, planned, done }] = [services, request];
  const [all, changed] = [done.keys!.rows, done.changes!.rows];
  const earlier = changed < all ? fixed.earlier : undefined;
  const digests = await moveFiles(pangu, runId, done.known ?? done.keys, attachmentsIn(savedDirectory(runId, task.name), 'keys'));
  if (done.known) await takeRejected(pangu, runId, task.name, done.calls!);
  const plan = fixed.carried
    ? await planAssembly(services, request, fixed)
    : await planJoin(services, request, fixed, 'join', earlier?.table ?? [], digests);
  const last = plan.tasks[task.name]!;

  const { fingerprints, inputs, sourceTypes, programs, bound } = planned;
  const { because, key } = planned.skipping!;
  const byKey = {
    calls: callsHashOf(task),
    inputNames: ownInputKeys(task),
    columns: columnsHashOf(fixed.tables.input!.reading),
    digests: digestsHashOf(digests),
  };
  const skipping: Skipping = {
    ...planned.skipping,
    ...last.skipping,
    ...(because && {
      because: `${because}; ${formatCount(all - changed)} of ${quantity(all, 'key')} skipped${earlier ? ': unchanged' : ''}`,
    }),
    ...(key && { key: { ...key, byKey } }),
    ...(earlier && { calls: { files: 0, directories: [], used: earlier.used } }),
  };
  plan.tasks[task.name] = {
    ...last,
    ...joinNotes(planned, last),
    fingerprints,
    inputs,
    sourceTypes,
    programs,
    bound,
    skipping,
  } as PlannedTask;
  return plan;
}

/** The rejected keys of the calls become those of the task, because a retry knows no stages. */
async function takeRejected(pangu: PanguClient, runId: string, task: string, calls: TaskTable): Promise<void> {
  const to = rejectedDirectory(runId, task);
  await pangu.mkdir(to, { recursive: true });
  const moved = new Set((await entriesOf(pangu, to)).map(({ path }) => posix.basename(path)));
  for (const { path, instance } of await rejectedFiles(pangu, runId, calls)) {
    const target = attemptPath(to, instance, FINAL_ATTEMPT);
    if (!moved.has(posix.basename(target))) await pangu.rename(path, target);
  }
}
