/**
 * Gives a failed run to the first retry that asks for it, because a second one would append the same rows again. A claim is a directory beside the
 * files of failed runs, and expires like them. It has no file, so it can be taken while the disks are full.
 */

import { ignoreCodes } from '../../../services/base/errors.ts';
import { newId } from '../../../services/base/ids.ts';
import { FAILED_JOBS_DIRECTORY } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { hashOf } from '../hash.ts';
import type { FuxiServices } from '../services.ts';

const HOLDER_ATTRIBUTE = 'retry';

interface Holder {
  workflowId: string;
  /** It stays the same when the job restarts itself or is reset. */
  firstRunId: string;
}

export interface RetryClaim extends Holder {
  runId: string;
  retryOf: string;
  quotaGroup: string;
}

/** Idempotent. @returns the workflow id of another retry that holds the failed run */
export function createClaimRetry({ pangu }: Pick<FuxiServices, 'pangu'>) {
  async function claimRetry({ runId, retryOf, quotaGroup, ...own }: RetryClaim): Promise<{ retriedBy?: string }> {
    const holder = await claim(pangu, claimPath(retryOf, quotaGroup), own);
    if (holder.firstRunId === own.firstRunId) return {};
    // The refused run fails too, and a retry of it would be a second retry of the same work.
    await claim(pangu, claimPath(runId, quotaGroup), holder);
    return { retriedBy: holder.workflowId };
  }
  return (request: RetryClaim): ReturnType<typeof claimRetry> => withHeartbeats(() => claimRetry(request));
}

/** The path depends on the quota group, so that no team can block the retries of another. */
const claimPath = (runId: string, quotaGroup: string): string => `${FAILED_JOBS_DIRECTORY}/${runId}.retry-${hashOf(quotaGroup)}`;

/** Creates the claim unless it exists. @returns its holder */
async function claim(pangu: PanguClient, path: string, holder: Holder): Promise<Holder> {
  const draft = `${path}.${newId('draft')}`;
  // A rename is atomic, and never replaces a directory that has an entry.
  await pangu.mkdir(`${draft}/taken`, { recursive: true });
  await pangu.setAttribute(draft, HOLDER_ATTRIBUTE, JSON.stringify(holder));
  await pangu.rename(draft, path).catch(ignoreCodes('ENOTEMPTY'));
  await pangu.rm(draft, { recursive: true, force: true, skipTrash: true });
  const attributes = await pangu.attributes(path);
  return JSON.parse(new TextDecoder().decode(attributes.get(HOLDER_ATTRIBUTE)));
}
