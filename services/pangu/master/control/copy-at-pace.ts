import { setTimeout as delay } from 'node:timers/promises';
import { type RateLimiter, ratePerCopy } from '../../core/pace.ts';
import type { CopyOutcome } from '../../master-contract.ts';
import { type CopyRequest, copyReplica } from '../replicas/copy-replica.ts';
import type { ControlContext } from './context.ts';

/**
 * Copies a replica once the rate limiter `pace` permits its `length` bytes. The rate is divided among `atOnce` parallel copies. `control.ending` is
 * the signal that stops the master's control loop. `seal: false` leaves a chunk open if it is being written.
 */
export async function copyAtPace(
  control: ControlContext,
  { pace, atOnce, length }: { pace: RateLimiter; atOnce: number; length: number },
  request: Omit<CopyRequest, 'seal' | 'bytesPerSecond'>,
): Promise<CopyOutcome> {
  await delay(pace.take(length, performance.now()), undefined, { signal: control.ending });
  return await copyReplica(control, { ...request, seal: false, bytesPerSecond: ratePerCopy(pace.bytesPerSecond, atOnce) });
}
