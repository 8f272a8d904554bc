import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { CLOCK_SKEW_MS_MAX, REVOCATIONS_PATH, ZhongkuiError } from '../contract.ts';
import { REVOCABLE, type Revocation } from '../core/revocation.ts';

/** Entries are deleted automatically this long after all affected tokens have expired. The margin covers clock differences. */
const MARGIN_MS = 10 * CLOCK_SKEW_MS_MAX;

/**
 * Writes to Nuwa that a token id or key fingerprint is revoked, replacing any earlier entry. It takes effect within REVOCATION_FRESH_MS. The same
 * transaction changes the directory, whose revision tells each server whether its copy of the list is complete (see follower.ts).
 */
export async function revoke(
  nuwa: Pick<NuwaClient, 'create' | 'transact'>,
  id: string,
  revocation: Revocation,
  nowMs: number,
): Promise<void> {
  if (!REVOCABLE.test(id))
    throw new ZhongkuiError('NoSuchKey', `${JSON.stringify(id.slice(0, 80))} is neither the id of a token nor the fingerprint of a key`);
  await nuwa.create(REVOCATIONS_PATH, new Uint8Array(), { parents: true }).catch(ignoreCodes('NodeExists'));
  const path = `${REVOCATIONS_PATH}/${id}`;
  const value = Buffer.from(JSON.stringify(revocation));
  const ttlMs = Math.max(0, Math.ceil(revocation.expiresAtMs - nowMs)) + MARGIN_MS;
  const create = { kind: 'create', path, value, ttlMs } as const;
  const touch = { kind: 'set', path: REVOCATIONS_PATH, value: Buffer.from(id) } as const;
  // A TTL can only be set when a node is created, so an existing entry is deleted first. Somebody else may write the same entry at the same time.
  for (let attempt = 1; ; attempt++) {
    if (await nuwa.transact([create, touch]).then(() => true, ignoreCodes('NodeExists'))) return;
    try {
      await nuwa.transact([{ kind: 'delete', path }, create, touch]);
      return;
    } catch (error) {
      if (!hasCode(error, 'NoNode') || attempt === 3) throw error;
    }
  }
}
