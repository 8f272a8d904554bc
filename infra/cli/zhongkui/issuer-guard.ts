/**
 * Stops `feitian key revoke` from revoking the issuer's key while tokens depend on it, and lists the steps to replace the key first. Otherwise all
 * processes would refuse each other within half a minute. Also detects such lockouts for `feitian status`.
 */

import { hasCode } from '../../../services/base/errors.ts';
import { type IssuedRecord, type KeyDirectory, keyDirectory, readTrustFile, type TrustedKey } from '../../../services/zhongkui/client.ts';
import { REPLACED } from '../../../services/zhongkui/core/revocation.ts';
import { areKeysShared } from '../../security/keys-lock.ts';
import { keyViews } from './key-view.ts';

/** Why revoking the key with this fingerprint would lock others out, or undefined. A trusted key with `untilMs` is a previous issuer key. */
export async function issuerRevocationWarning(keys: KeyDirectory, of: string, nowMs: number): Promise<string | undefined> {
  const trusted = (await trustedKeys(keys)).find(({ fingerprint }) => fingerprint === of);
  if (!trusted) return undefined;
  const dependents = dependentHolders(of, await keys.store.list(), nowMs);
  if (trusted.untilMs !== undefined && dependents.length === 0) return undefined;
  const names =
    dependents.slice(0, NAMES_MAX).join(', ') + (dependents.length > NAMES_MAX ? ` and ${dependents.length - NAMES_MAX} more` : '');
  return [
    `${of} is the ${trusted.untilMs === undefined ? 'current' : 'previous'} key of the issuer. Revoking it ends every token that it signed${names === '' ? '' : `: ${names}`}.`,
    'Within half a minute all processes would refuse each other and all users. Replace the key first:',
    ...(trusted.untilMs === undefined ? ['  feitian key rotate issuer            makes a new key; both are valid for a while'] : []),
    areKeysShared(keys.path)
      ? '  feitian key grant NAME …             gives a user a new token'
      : '  feitian down, then feitian up        gives new tokens to all; on many hosts, run feitian key roles again and copy the files',
    `  feitian key revoke ${of.startsWith('-') ? '-- ' : ''}${of}`,
    '--force revokes it anyway. To recover from that, use the same three commands.',
  ].join('\n');
}

/** The fingerprint of the issuer's current key if the records say that it is revoked. */
export async function revokedIssuer(directory: string, nowMs: number): Promise<string | undefined> {
  const keys = keyDirectory(directory);
  const signing = (await trustedKeys(keys)).filter(({ untilMs }) => untilMs === undefined).map(({ fingerprint }) => fingerprint);
  const records = await keys.store.list();
  return records.find(({ id, revoked }) => revoked !== undefined && revoked.fromMs <= nowMs && signing.includes(id))?.id;
}

const NAMES_MAX = 4;

/** Names of the holders whose newest token was signed by this issuer key. */
function dependentHolders(issuer: string, issued: readonly IssuedRecord[], nowMs: number): string[] {
  const latest = new Map<string, IssuedRecord>();
  for (const record of issued) if (record.issuer !== '' && record.expiresAtMs > nowMs) latest.set(record.holder, record);
  const revoked = new Set(issued.filter((record) => record.revoked).map(({ id }) => id));
  const dependents = [...latest.values()].filter(
    (record) => record.issuer === issuer && !revoked.has(record.id) && !revoked.has(record.holder),
  );
  return [...new Set(dependents.map(({ name }) => name))].sort();
}

/**
 * Lists this directory's identities whose tokens have become invalid because a key they depend on was rotated and the overlap has ended. Revoked
 * identities are listed only if they are in `needed`; other revocations are taken as intended.
 */
export async function invalidatedIdentities(
  directory: string,
  nowMs: number,
  needed: readonly string[] = [],
): Promise<{ name: string; fromMs: number; because: string }[]> {
  const keys = keyDirectory(directory);
  const views = await keyViews(keys, await keys.store.list(), await trustedKeys(keys));
  return views.flatMap(({ name = '', token, revoked = token?.revoked }) => {
    if (name === 'issuer' || !token || token.expiresAtMs <= nowMs) return [];
    // The issuer's current key is revoked. That affects all tokens and has a different fix, so `revokedIssuer` reports it instead.
    if (revoked?.of === token.issuer && token.issuerUntilMs === undefined) return [];
    if (revoked)
      return revoked.fromMs <= nowMs && (revoked.reason.startsWith(REPLACED) || needed.includes(name))
        ? [{ name, fromMs: revoked.fromMs, because: becauseOf(revoked) }]
        : [];
    const { issuer, issuerUntilMs } = token;
    return issuerUntilMs !== undefined && issuerUntilMs <= nowMs
      ? [{ name, fromMs: issuerUntilMs, because: `the issuer's key ${issuer}, which signed its token, was replaced` }]
      : [];
  });
}

const becauseOf = ({ of, reason }: { of: string; reason: string }): string =>
  reason.startsWith(REPLACED) ? `${of} was ${reason}` : `${of} was revoked (${reason})`;

export async function trustedKeys(keys: KeyDirectory): Promise<readonly TrustedKey[]> {
  return await readTrustFile(keys.trustFile).then(
    (trust) => trust.keys,
    (error: unknown) => {
      if (!hasCode(error, 'NoSuchKey')) throw error;
      return [];
    },
  );
}
