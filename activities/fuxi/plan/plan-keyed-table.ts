/** Plans the last stage of a task with `cache.by`, which has the task's name, its whole table, and the state for the next run. */

import { posix } from 'node:path';
import { asWarnings, joinNotes } from '../../../services/base/notes.ts';
import { attemptPath } from '../../../services/fuxi/contract.ts';
import { calledStep } from '../../../services/fuxi/core/plan/key-stages.ts';
import type { PlannedTask, TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { KeyedTable, Skipping } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { describeSkippedKeys } from '../../../services/fuxi/core/reuse/key-counts.ts';
import { joinUsedFiles } from '../../../services/fuxi/core/reuse/used-files.ts';
import { attachmentsIn, rejectedDirectory, savedDirectory } from '../../../services/fuxi/files-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { columnsHashOf } from '../hash.ts';
import { FINAL_ATTEMPT, rejectedFiles } from '../inputs/output-files.ts';
import { filesHashOf } from '../reuse/call-cache.ts';
import type { FuxiServices } from '../services.ts';
import { hasAddedSegments } from './add-segment.ts';
import { type FixedInputs, moveFiles, planJoin, type StepToPlan } from './key-step.ts';
import { readsOfHits } from './plan-cache-steps.ts';
import { planAssembly } from './plan-carried.ts';

const NOT_CACHED =
  'its results could not be added to the cache, so a later run may pay for them again; see "feitian fs quota" for /.fuxi/kept';

export async function planLastStage(services: FuxiServices, request: StepToPlan, fixed: FixedInputs): Promise<TaskPlan> {
  const [{ pangu }, { runId, task, planned, done }] = [services, request];
  const counts = { all: done.keys!.rows, changed: done.changes!.rows, called: done[calledStep(request)]!.rows };
  const earlier = counts.changed < counts.all ? fixed.earlier : undefined;
  const digests = await moveFiles(pangu, runId, done.known ?? done.keys, attachmentsIn(savedDirectory(runId, task.name), 'keys'));
  if (done.known) await takeRejected(pangu, runId, task.name, done.calls!);
  const plan = fixed.carried
    ? await planAssembly(services, request, fixed)
    : await planJoin(services, request, fixed, 'join', earlier?.table ?? [], digests);
  const last = plan.tasks[task.name]!;

  const { fingerprints, inputs, sourceTypes, programs, bound } = planned;
  const { because, key } = planned.skipping!;
  const isAdded = await hasAddedSegments(pangu, request);
  const isPrivate = task.cacheVersion !== undefined && request.kept.cache?.trial !== undefined;
  const hasEarlier = !earlier || earlier.isCached === true || done.adopt !== undefined;
  const byKey: KeyedTable = {
    columns: columnsHashOf(fixed.tables.input!.reading),
    digests: filesHashOf(digests),
    ...(fixed.program && { program: fixed.program }),
    isCached: request.usesCache === true && isAdded && hasEarlier && !isPrivate,
  };
  const reads = [
    ...(earlier ? [earlier.used] : []),
    ...(counts.called < counts.changed ? [await readsOfHits(services, request, fixed)] : []),
  ];
  const reason = describeSkippedKeys(because, counts);
  const skipping: Skipping = {
    ...planned.skipping,
    ...last.skipping,
    ...(reason && { because: reason }),
    ...(key && { key: { ...key, byKey } }),
    ...(reads.length > 0 && { calls: { files: 0, directories: [], used: joinUsedFiles(reads) } }),
  };
  plan.tasks[task.name] = {
    ...last,
    ...joinNotes(planned, last, asWarnings(isAdded ? [] : [NOT_CACHED])),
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
