import type { Caller } from '../../kuafu/guard-contract.ts';
import { ZhongkuiError } from '../contract.ts';
import { issue, TOKEN_TTL_MS_MAX } from '../issuer.ts';
import { ADMIN, ensureIdentity, type KeyDirectory, openIssuer } from '../key-directory.ts';
import { readKeyFile } from '../keys/identity-file.ts';
import { parsePublicKey } from '../keys/key-pair.ts';
import type { IssuedRecord } from '../store.ts';

/** RPC method: renews a process's token, with the rights and lifetime of the newest one issued to its key. Not for user or delegated tokens. */
export async function renewToken(
  keys: KeyDirectory,
  { id, publicKey }: { id: string; publicKey: string },
  caller: Pick<Caller, 'name' | 'key'>,
  nowMs: number,
): Promise<{ token: string }> {
  const [issuer, holder, current] = [await openIssuer(keys), parsePublicKey(publicKey), await keys.store.get(id)];
  const belongsToCaller = current?.holder === caller.key && holder.fingerprint === caller.key && current.name === caller.name;
  if (!belongsToCaller || !current.name.startsWith('service/') || current.expiresAtMs < nowMs)
    throw new ZhongkuiError('NoSuchKey', 'only a process can renew a token: its own, which this issuer has made and which has not expired');
  // After a rotation of the issuer's key, other hosts may not trust the new key yet.
  if (current.issuer !== issuer.keyPair.fingerprint)
    throw new ZhongkuiError('NoSuchKey', "the issuer's key was replaced: run feitian key roles, and copy its files to the hosts");
  const newest = (await newestOf(keys, current))!;
  if (current.revoked || newest.revoked) throw new ZhongkuiError('TokenRevoked', `the token of ${current.name} was revoked`);
  return { token: (await issue(issuer, { ...reissueOptions(newest), holder }, nowMs)).token };
}

/** Renews the token of the administrator's key, which is in the key directory itself. Does nothing if it was revoked. */
export async function renewAdmin(keys: KeyDirectory, nowMs: number): Promise<void> {
  const file = keys.fileOf(ADMIN);
  const { fingerprint } = (await readKeyFile(file)).keyPair;
  const [issuer, newest] = [await openIssuer(keys), await newestOf(keys, { name: ADMIN, holder: fingerprint })];
  if (!newest || newest.revoked || newest.issuer !== issuer.keyPair.fingerprint || (await keys.store.get(fingerprint))?.revoked) return;
  await ensureIdentity(issuer, file, reissueOptions(newest), nowMs);
}

const newestOf = async (
  { store }: KeyDirectory,
  { name, holder }: Pick<IssuedRecord, 'name' | 'holder'>,
): Promise<IssuedRecord | undefined> => (await store.list()).findLast((each) => each.name === name && each.holder === holder);

/** The options that reissue a token. The TTL is rounded, because tokens expire at whole seconds. */
const reissueOptions = ({ name, capabilities, issuedAtMs, expiresAtMs }: IssuedRecord) => ({
  name,
  capabilities,
  ttlMs: Math.min(TOKEN_TTL_MS_MAX, Math.round((expiresAtMs - issuedAtMs) / 1_000) * 1_000),
});
