import { ApplicationFailure } from '@temporalio/common';
import type { ActivityInterceptorsFactory } from '@temporalio/worker';
import { runAs } from '../../activities/caller.ts';
import { getsStamp } from '../../workflows/rights/stamp.ts';
import { stampOf } from '../temporal/find-runs.ts';
import { findAuthor, type KeySources, revokedKeyOf } from './authors.ts';

/** The worker's side of the gate: an activity that has a stamp fails if that key was revoked, and otherwise learns the key's current rights. */
export const checkStamp =
  (sources: KeySources): ActivityInterceptorsFactory =>
  ({ info }) => ({
    inbound: {
      async execute(input, next) {
        const stamp = stampOf({ header: { fields: input.headers } });
        if (!stamp) return await runAs(getsStamp(info.activityType) ? 'cluster' : 'unknown', () => next(input));
        const author = await findAuthor(sources, stamp);
        if (!author) throw ApplicationFailure.nonRetryable(revokedKeyOf(stamp), 'PermissionDenied');
        return await runAs(stamp.isComposed ? 'cluster' : author, () => next(input));
      },
    },
  });
