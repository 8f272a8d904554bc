/** Each step of a pipeline is a job of its own. These functions carry what it has read over to the later steps of its run. */

import { and, eq, isNotNull } from 'drizzle-orm';
import type { Queryable } from '../../base/database.ts';
import { type FileVersion, isStepTable } from '../../fuxi/inputs-contract.ts';
import { BATCH_COLUMN } from '../../fuxi/tables-contract.ts';
import { LineageError, type Output, type Run } from '../contract.ts';
import { areOverlapping, belongsTo, rootOf } from '../core/locations.ts';
import { distinctReads, type LineageChange, type ReadInput, type StepFailure } from '../publish-contract.ts';
import type { Snapshot } from '../snapshot.ts';
import { stepReads } from '../tables.ts';
import { columnsEntry, hashFileList, packFileList, unpackFileList } from '../versions.ts';
import type { ReadSet } from './check-reads.ts';

export type StoredStep = typeof stepReads.$inferSelect;

export async function readSteps(tx: Queryable, { parentRunId }: Run, { onlyFailed = false } = {}): Promise<StoredStep[]> {
  if (parentRunId === undefined) return [];
  return await tx
    .select()
    .from(stepReads)
    .where(and(eq(stepReads.parentRunId, parentRunId), onlyFailed ? isNotNull(stepReads.failure) : undefined));
}

export async function addStep(tx: Queryable, { runId, parentRunId }: Run, set: ReadSet, failure: StepFailure | undefined): Promise<void> {
  // Only its own run writes the table of a step, so that never conflicts. But a failure may depend on it.
  const reads = set.reads.filter(({ source }) => failure || !isStepTable(rootOf(source)));
  if (parentRunId === undefined || (reads.length === 0 && !failure)) return;
  await tx
    .insert(stepReads)
    .values({ runId, parentRunId, startedAt: set.startedAt, ...withLists(reads, set.fileLists), failure })
    .onConflictDoNothing();
}

const withLists = (reads: ReadInput[], lists: ReadSet['fileLists']): Omit<ReadSet, 'startedAt'> => ({
  reads,
  fileLists: Object.fromEntries(reads.flatMap(({ version }) => (lists[version] === undefined ? [] : [[version, lists[version]]]))),
});

/** A run's own publication is no conflict for its later steps. So its reads of these outputs get their new versions. */
export async function rebaseSteps(snapshot: Snapshot, run: Run, outputs: readonly Output[]): Promise<void> {
  const isAffected = ({ source }: ReadInput): boolean => outputs.some(({ location }) => areOverlapping(location, rootOf(source)));
  const isReplaced = belongsTo(outputs);
  for (const { runId, reads, fileLists } of await readSteps(snapshot.db, run)) {
    if (!reads.some(isAffected)) continue;
    for (const read of reads.filter(isAffected)) {
      const present = await snapshot.currentInput(read.source);
      const packed = fileLists[read.version];
      const isNew = ([name]: FileVersion): boolean => isReplaced(name) || name === columnsEntry(rootOf(read.source));
      const files = packed ? [...unpackFileList(packed).filter((file) => !isNew(file)), ...present.files.filter(isNew)] : present.files;
      read.version = hashFileList(files);
      if (packed) fileLists[read.version] = packFileList(files);
    }
    await snapshot.db.update(stepReads).set(withLists(reads, fileLists)).where(eq(stepReads.runId, runId));
  }
}

/** A run that goes on after a failed step has caught the failure, so all that it publishes afterwards depends on that step's inputs. */
export function withFailedSteps(change: LineageChange, failed: readonly StoredStep[]): LineageChange {
  const outputs = change.outputs.map((output) => ({
    ...output,
    inputs: distinctReads([...output.inputs, ...failed.flatMap(({ reads }) => reads)]),
    untracked: [...output.untracked, ...failed.flatMap(({ failure }) => failure!.untracked)],
  }));
  return { ...change, outputs, fileLists: Object.assign({}, change.fileLists, ...failed.map(({ fileLists }) => fileLists)) };
}

/** Another run would read the batch that it replaces. Within one job, the planner refuses that. Errors: InvalidTarget. */
export function refuseSelfAppend({ outputs }: LineageChange, earlier: readonly StoredStep[]): void {
  for (const { location, partition } of outputs.map(({ output }) => output))
    if (partition?.[BATCH_COLUMN] && earlier.some(({ reads }) => reads.some(({ source }) => rootOf(source) === location)))
      throw new LineageError(
        'InvalidTarget',
        `an earlier step has read ${location}, so another run could append other rows in place of these; use "key", or read it after the append`,
      );
}
