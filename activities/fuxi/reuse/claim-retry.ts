/**
 * Gives a failed run to the first later run that takes up its work, because a retry after that would append the same rows again. The runs for one
 * piece of work form a chain of claims, and only the last of them can be retried.
 *
 * A claim is a directory beside the files of failed runs, and expires like them. It has no file, so it can be taken while the disks are full.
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
  runId: string;
}

export interface RetryClaim extends Holder {
  retryOf: string;
  quotaGroup: string;
  /** The job runs again from its start, which is never refused. */
  isRerun?: boolean;
}

/** Idempotent. @returns the workflow id of another job that holds the failed run */
export function createClaimRetry({ pangu }: Pick<FuxiServices, 'pangu'>) {
  async function claimRetry({ retryOf, quotaGroup, isRerun, ...own }: RetryClaim): Promise<{ retriedBy?: string }> {
    let holder = await claim(pangu, claimPath(retryOf, quotaGroup), own);
    if (!isRerun && holder.firstRunId !== own.firstRunId) {
      // The refused run fails too, and a retry of it would be a second retry of the same work.
      await claim(pangu, claimPath(own.runId, quotaGroup), holder);
      return { retriedBy: holder.workflowId };
    }
    while (holder.runId !== own.runId) holder = await claim(pangu, claimPath(holder.runId, quotaGroup), own);
    return {};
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
  const stored = JSON.parse(new TextDecoder().decode(attributes.get(HOLDER_ATTRIBUTE)));
  // The claims of release 0.5 have no `runId`.
  return { runId: stored.firstRunId, ...stored };
}
