/** Adds the table of a stage to the call cache. Its planner describes the segment, and the planner of the next step moves both there in one rename. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import type { SegmentTag } from '../../../services/fuxi/cache-contract.ts';
import { type KeyStep, lastStep, stageNameOf } from '../../../services/fuxi/core/plan/key-stages.ts';
import type { EntryDescription } from '../../../services/fuxi/core/reuse/call-cache.ts';
import { bytesOfFiles, keptWorkDirectory } from '../../../services/fuxi/files-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import { type PanguClient, PanguError } from '../../../services/pangu/contract.ts';
import { columnsHashOf, hashOf } from '../hash.ts';
import { type CallCache, filesHashOf, rowsIn } from '../reuse/call-cache.ts';
import { markUsed } from '../reuse/keep-outputs.ts';
import { descriptionIn } from '../reuse/saved-work.ts';
import type { FuxiServices } from '../services.ts';
import { moveFiles, readKeyedTable, type StepToPlan, stepsDirectory } from './key-step.ts';

type PendingSegment = EntryDescription & { keptAt: string };

const WRITING_STEPS: readonly KeyStep[] = ['recover', 'store', 'adopt', 'merge'];

const pendingDirectory = (request: StepToPlan): string => `${stepsDirectory(request)}/segments`;

export const segmentIdOf = (path: string): string => hashOf(path);

/** Idempotent. @returns the tag for the segment's rows */
export async function describeSegment(
  pangu: PanguClient,
  request: StepToPlan,
  cache: CallCache,
  description: EntryDescription,
): Promise<SegmentTag> {
  const pending: PendingSegment = { ...description, keptAt: cache.pathOf(request.step) };
  await pangu.writeFile(descriptionIn(`${pendingDirectory(request)}/${request.step}`), JSON.stringify(pending), { parents: true });
  const segment = segmentIdOf(pending.keptAt);
  return { segment, result: `${new Date().toISOString()} ${segment}` };
}

/** Does nothing unless the last step has written a segment. Idempotent. */
export async function addFinishedSegment(services: FuxiServices, request: StepToPlan): Promise<void> {
  const { pangu } = services;
  const { runId, task, done } = request;
  const step = lastStep(request);
  const own = `${pendingDirectory(request)}/${step}`;
  const bytes = WRITING_STEPS.includes(step) && (await pangu.readFile(descriptionIn(own)).catch(ignoreCodes('ENOENT')));
  if (!bytes) return;
  const pending: PendingSegment = JSON.parse(String(bytes));
  const remove = (path: string): Promise<void> => pangu.rm(path, { recursive: true, force: true, skipTrash: true });
  if (done[step]!.rows === 0 && !pending.replaces?.length) return remove(own);

  const files = await moveFiles(pangu, runId, done[step], rowsIn(own));
  const columns = columnsHashOf(await readKeyedTable(services, task.name, files));
  const segment = { columns, files: filesHashOf(files), bytes: bytesOfFiles(files) };
  await pangu.writeFile(descriptionIn(own), JSON.stringify({ ...pending, segment }));
  try {
    await pangu.mkdir(request.kept.directory, { recursive: true });
    // The budget spares it while this run is open.
    await markUsed(pangu, own);
    await pangu.rename(own, pending.keptAt);
  } catch (error) {
    if (error instanceof PanguError && error.code === 'EDQUOT') return;
    throw error;
  }
  if (step === 'store') await remove(keptWorkDirectory(runId, stageNameOf(task.name, 'calls')));
}

/** False if a quota has kept a segment out of the cache. */
export const hasAddedSegments = async (pangu: PanguClient, request: StepToPlan): Promise<boolean> =>
  (await entriesOf(pangu, pendingDirectory(request))).length === 0;
