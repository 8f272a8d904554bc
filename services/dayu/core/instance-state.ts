import { assertInvariant } from '../../base/assert.ts';
import type { InstanceState } from '../agent-contract.ts';

/**
 * The states of an instance and all transitions between them.
 *
 *     starting ──well──► healthy ──ill, failuresMax times in a row──► unhealthy ──well──► healthy
 *        ▲ └────────────────┴─────────────── ended ───────────────────────┘
 *        │                                     ▼
 *        └─────────────── started ────────── failed          it ended by itself, and is restarted after a delay
 *
 *     any state ──stop──► stopping                           final; the next start creates a new instance
 *
 * Invariants: only healthy instances are registered in Nuwa. `failures` is the number of consecutive failed checks, and 0 after a passed one. `message`
 * describes the problem, and is absent if there is none.
 */
export interface InstanceHealth {
  readonly state: InstanceState;
  readonly failures: number;
  readonly message?: string;
}

export type InstanceEvent =
  | { kind: 'started' }
  /** `well`: a health check passed, or there is no check and the process has been running for a while. `ill`: a check failed. */
  | { kind: 'well' }
  | { kind: 'ill'; why: string }
  /** The process ended by itself, or could not be started. */
  | { kind: 'ended'; how: string }
  | { kind: 'stop' };

export const STARTING: InstanceHealth = { state: 'starting', failures: 0 };
const HEALTHY: InstanceHealth = { state: 'healthy', failures: 0 };
const STOPPING: InstanceHealth = { state: 'stopping', failures: 0 };

/** Returns the health after an event. Throws for a transition that `InstanceHealth`'s diagram lacks, because then the caller has a bug. */
export function stepInstance(health: InstanceHealth, event: InstanceEvent, failuresMax: number): InstanceHealth {
  const { state } = health;
  switch (event.kind) {
    case 'stop':
      return STOPPING;
    case 'started':
      assertInvariant(state === 'failed', `an instance that is ${state} is not started`);
      return STARTING;
    case 'ended':
      assertInvariant(state !== 'failed' && state !== 'stopping', `an instance that is ${state} does not end by itself`);
      return { state: 'failed', failures: 0, message: event.how };
    case 'well':
      assertInvariant(state !== 'failed' && state !== 'stopping', `an instance that is ${state} is not checked`);
      return HEALTHY;
    case 'ill': {
      assertInvariant(state !== 'failed' && state !== 'stopping', `an instance that is ${state} is not checked`);
      const failures = health.failures + 1;
      // An instance that was never healthy stays `starting`. The caller decides how long a start may take.
      const next = state === 'healthy' && failures >= failuresMax ? 'unhealthy' : state;
      return { state: next, failures, message: event.why };
    }
  }
}
