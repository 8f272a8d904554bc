/** A trial is a publication that waits. Its file has the requests with which its run would have ended, and a promotion carries them out. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import type { TableFormat } from '../../../services/datasets/contract.ts';
import { jobDirectory } from '../../../services/fuxi/contract.ts';
import type { Change } from '../../../services/fuxi/core/record/compare.ts';
import { compareRecord } from '../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { upgradeTrial } from '../../../services/fuxi/core/record/upgrade.ts';
import { type IndexRequest, TRIALS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { TriedTable } from '../../../services/fuxi/tables-contract.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import type { OutputVersion } from '../../../services/lineage/publish-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import type { Cleanup } from '../clean-up/cleanup-job.ts';
import { refuse } from '../failures.ts';
import { readStored } from '../plan/store-plan.ts';
import type { JobLineage } from '../publish/lineage-change.ts';
import type { PublishRequest } from '../publish/publish-job.ts';
import type { FuxiServices, OtherRuns } from '../services.ts';

export interface TrialToHold {
  publish: PublishRequest & { lineage: JobLineage };
  index: IndexRequest | undefined;
  /** The clean-up of a run that has published, and has the tasks with `when` left to run. */
  cleanup: Pick<Cleanup, 'finished' | 'keep' | 'shared'>;
  /** What a reader of the diff must know. */
  notes: string[];
  /** By task: how a diff reads and matches its rows. A mirror has `keys` by table. */
  rows: Record<string, { key?: string[] | undefined; keys?: Record<string, string[] | undefined>; format?: TableFormat | undefined }>;
}

export interface StoredTrial extends TrialToHold {
  targets: (OutputVersion & { task: string })[];
  tables: TriedTable[];
}

export const trialPath = (runId: string): string => `${TRIALS_DIRECTORY}/${runId}`;

export const noTrial = (): Error =>
  refuse('TrialOutdated', 'the trial is not kept any more: it was promoted already, has expired, or was removed for space or by a purge');

export const readTrial = (pangu: PanguClient, runId: string): Promise<StoredTrial | undefined> =>
  readStored<StoredTrial>(pangu, trialPath(runId)).then(upgradeTrial, ignoreCodes('ENOENT'));

export function otherRunsOf({ otherRuns }: FuxiServices): OtherRuns {
  if (!otherRuns) throw refuse('InvalidJob', 'the worker needs the database for trials and undos; start it with FEITIAN_DATABASE_URL');
  return otherRuns;
}

const targetVersions = (targets: readonly OutputVersion[]): Versions =>
  Object.fromEntries(targets.map(({ output, version }) => [keyOf('target', outputName(output)), version]));

export async function changedTargets(services: FuxiServices, { targets }: StoredTrial): Promise<Change[]> {
  const present = await otherRunsOf(services).outputVersions(targets.map(({ output }) => output));
  return compareRecord('trial', targetVersions(targets), { versions: targetVersions(present) });
}

/** Idempotent. */
export async function removeTrial({ pangu, sqlTables }: Pick<FuxiServices, 'pangu' | 'sqlTables'>, runId: string): Promise<void> {
  await sqlTables.forgetTrial(runId);
  for (const path of [jobDirectory(runId), trialPath(runId)]) await pangu.rm(path, { recursive: true, force: true, skipTrash: true });
}
