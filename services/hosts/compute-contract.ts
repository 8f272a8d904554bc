/**
 * Compute hosts run only jobs, and come and go. They are listed apart from the members, so nothing that counts on members sees them: control roles,
 * upgrades and alerts. A host that is forgotten leaves no record, and joins again like a new one.
 */
import { z } from 'zod';
import { HOUR_MS, MINUTE_MS } from '../base/units.ts';
import { memberSchema } from './contract.ts';

/** One `ComputeHost` for each, by its id. Only control hosts may write below /zhongkui, so a compute host can't admit itself. */
export const COMPUTE_PATH = '/zhongkui/compute-hosts';

/** A host that is absent for longer is forgotten. Until then it can return from a network failure with its credentials. */
export const FORGET_AFTER_MS = 10 * MINUTE_MS;

/** Short, because a forgotten host's revocation must be kept for as long. */
export const COMPUTE_TOKEN_TTL_MS = 2 * HOUR_MS;

export const computeHostSchema = memberSchema.extend({ secretDigest: z.string() });
export type ComputeHost = z.infer<typeof computeHostSchema>;

/** `starting`: its agent runs, but its Tubo is not registered. */
export const COMPUTE_STATES = ['up', 'starting', 'leaving', 'absent'] as const;
export type ComputeState = (typeof COMPUTE_STATES)[number];
