import { hasCode, ignoreCodes } from '../../base/errors.ts';
import type { NuwaClient, Operation } from '../../nuwa/contract.ts';
import { CLOCK_SKEW_MS_MAX, delegationId, REVOCATIONS_PATH, ZhongkuiError } from '../contract.ts';
import { REVOCABLE, type Revocation } from '../core/revocation.ts';
import { decodeToken } from '../tokens/decode-token.ts';

/** Entries are deleted automatically this long after all affected tokens have expired. The margin covers clock differences. */
const MARGIN_MS = 10 * CLOCK_SKEW_MS_MAX;

const entryPath = (id: string): string => `${REVOCATIONS_PATH}/${id}`;

/** Adds an entry, and changes the directory, whose revision tells each server whether its copy of the list is complete (see follower.ts). */
function additionOf(id: string, revocation: Revocation, nowMs: number): Operation[] {
  const ttlMs = Math.max(0, Math.ceil(revocation.expiresAtMs - nowMs)) + MARGIN_MS;
  return [
    { kind: 'create', path: entryPath(id), value: Buffer.from(JSON.stringify(revocation)), ttlMs, parents: true },
    { kind: 'set', path: REVOCATIONS_PATH, value: Buffer.from(id) },
  ];
}

/** Revokes a token that the caller has delegated, and its earlier renewals. That needs no `admin`. Errors: PermissionDenied, for another key's. */
export async function revokeDelegated(nuwa: Pick<NuwaClient, 'transact'>, token: string, reason: string): Promise<void> {
  const { grant, links } = decodeToken(token);
  const id = delegationId(links.at(-1)!.signer, grant.id);
  await nuwa.transact(additionOf(id, { expiresAtMs: grant.expiresAtMs, reason }, Date.now())).catch(ignoreCodes('NodeExists'));
}

/**
 * Writes to Nuwa that a token id or key fingerprint is revoked, replacing any earlier entry. It takes effect within REVOCATION_FRESH_MS.
 */
export async function revoke(nuwa: Pick<NuwaClient, 'transact'>, id: string, revocation: Revocation, nowMs: number): Promise<void> {
  if (!REVOCABLE.test(id))
    throw new ZhongkuiError('NoSuchKey', `${JSON.stringify(id.slice(0, 80))} is neither the id of a token nor the fingerprint of a key`);
  const addition = additionOf(id, revocation, nowMs);
  // A TTL can only be set when a node is created, so an existing entry is deleted first. Somebody else may write the same entry at the same time.
  for (let attempt = 1; ; attempt++) {
    if (await nuwa.transact(addition).then(() => true, ignoreCodes('NodeExists'))) return;
    try {
      await nuwa.transact([{ kind: 'delete', path: entryPath(id) }, ...addition]);
      return;
    } catch (error) {
      if (!hasCode(error, 'NoNode') || attempt === 3) throw error;
    }
  }
}
