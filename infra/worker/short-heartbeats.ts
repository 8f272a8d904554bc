import type { ActivityInterceptorsFactory } from '@temporalio/worker';
import { withHeartbeats } from '../../activities/heartbeats.ts';

const SHORT_MS_MAX = 60_000;

/** Sends the heartbeats of short activities. These have no progress to report, and a heartbeat timeout only so that a lost worker is noticed sooner. */
export const shortHeartbeats: ActivityInterceptorsFactory = ({ info }) =>
  info.heartbeatTimeoutMs && info.startToCloseTimeoutMs <= SHORT_MS_MAX
    ? { inbound: { execute: (input, next) => withHeartbeats(() => next(input)) } }
    : {};
