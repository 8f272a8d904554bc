import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, ignoreCodes } from '../base/errors.ts';
import { type Capability, ZhongkuiError } from './contract.ts';
import { formatCapability } from './core/capability.ts';
import { timeRefusal } from './core/grant.ts';
import { isName } from './core/names.ts';
import { type IssueOptions, type Issuer, issue } from './issuer.ts';
import { identityOf, type KeyFile, readKeyFile, writeKeyFile } from './keys/identity-file.ts';
import { createKeyPair, type PublicKey } from './keys/key-pair.ts';
import { readTrustFile, TRUSTED_KEYS_MAX, writeTrustFile } from './keys/trust-file.ts';
import { fileStore, type IssuedStore } from './store.ts';

/**
 * A directory with all keys of a cluster:
 *
 *   issuer.pem      the issuer's private key. Whoever has it can grant any permission, so it must exist on one host only
 *   trust.json      its public key, for all servers
 *   issued/         records of the issued tokens
 *   admin.pem       user/admin        users/alice.pem   user/alice      services/pangu-master.pem   service/pangu-master
 */
export interface KeyDirectory {
  readonly path: string;
  readonly issuerFile: string;
  readonly trustFile: string;
  readonly store: IssuedStore;
  /** The key file of `user/alice` or `service/pangu-master`. Errors: KeyMalformed. */
  fileOf(name: string): string;
  /** The names of all keys in the directory, sorted. */
  names(): Promise<string[]>;
}

/** The user who created the cluster. */
export const ADMIN = 'user/admin';
const FOLDERS = { user: 'users', service: 'services' } as const;

export function keyDirectory(path: string): KeyDirectory {
  const fileOf = (name: string): string => {
    const [kind, ...rest] = name.split('/');
    if (!isName(name) || !(kind === 'user' || kind === 'service'))
      throw new ZhongkuiError('KeyMalformed', `${JSON.stringify(name)} is not a valid key name: use user/<name> or service/<name>`);
    return name === ADMIN ? join(path, 'admin.pem') : `${join(path, FOLDERS[kind], ...rest)}.pem`;
  };
  const keyNamesIn = async (folder: string): Promise<string[]> => {
    const found = await readdir(join(path, folder), { recursive: true }).catch(() => []);
    return found
      .filter((file) => file.endsWith('.pem') && !file.includes('/.') && !file.startsWith('.'))
      .map((file) => file.slice(0, -'.pem'.length));
  };
  return {
    path,
    issuerFile: join(path, 'issuer.pem'),
    trustFile: join(path, 'trust.json'),
    store: fileStore(join(path, 'issued')),
    fileOf,
    async names() {
      const admin = (await readdir(path).catch(() => [] as string[])).includes('admin.pem') ? [ADMIN] : [];
      const users = (await keyNamesIn(FOLDERS.user)).map((name) => `user/${name}`);
      const services = (await keyNamesIn(FOLDERS.service)).map((name) => `service/${name}`);
      return [...admin, ...[...users, ...services].filter(isName).sort()];
    },
  };
}

/** Errors: NoSuchKey. */
export async function openIssuer(keys: KeyDirectory): Promise<Issuer> {
  const { keyPair } = await readKeyFile(keys.issuerFile).catch((error: unknown) => {
    if (!hasCode(error, 'NoSuchKey')) throw error;
    throw new ZhongkuiError(
      'NoSuchKey',
      `${keys.issuerFile} does not exist: permissions can only be granted on the host that has the issuer's key`,
    );
  });
  const { cluster, keys: trusted } = await readTrustFile(keys.trustFile);
  if (!trusted.some(({ fingerprint }) => fingerprint === keyPair.fingerprint))
    throw new ZhongkuiError('KeyMalformed', `${keys.trustFile} does not contain the issuer's key, so its signatures would not be trusted`);
  return { cluster, keyPair, store: keys.store };
}

/** Opens the issuer, and creates it the first time. */
export async function ensureIssuer(keys: KeyDirectory, cluster: string): Promise<Issuer> {
  await mkdir(keys.path, { recursive: true, mode: 0o700 });
  const { keyPair } = await ensureKeyFile(keys.issuerFile);
  const trust = await readTrustFile(keys.trustFile).catch((error: unknown) => {
    // The process may have stopped between creating the key and this file, or the file was never created.
    if (!hasCode(error, 'NoSuchKey')) throw error;
  });
  if (!trust) await writeTrustFile(keys.trustFile, { cluster, keys: [keyPair], certificates: [] });
  else if (trust.cluster !== cluster)
    throw new ZhongkuiError('KeyExists', `the keys in ${keys.path} are those of cluster ${trust.cluster}, not of ${cluster}`);
  return openIssuer(keys);
}

/** Reads a key file, and creates it if it is missing. If two processes do so at once, both get the key of the first. */
async function ensureKeyFile(file: string): Promise<KeyFile> {
  const found = await readKeyFile(file).catch(ignoreCodes('NoSuchKey'));
  if (found) return found;
  await writeKeyFile(file, { keyPair: createKeyPair() }, { fresh: true }).catch(ignoreCodes('KeyExists'));
  return await readKeyFile(file);
}

export interface EnsuredIdentity {
  readonly file: string;
  /** Fingerprint of the revoked key that was in the file and has been replaced. */
  readonly replaced?: string;
}

/**
 * Makes sure that a key file exists and has a token with exactly the wanted capabilities. Issues a new token if there is none, or if the present one
 * has another issuer, name or capabilities, was revoked, is not valid yet, or has less than half of its lifetime left. A revoked key gets no new
 * token, so it is replaced by a new key. Call this before each start of a process.
 */
export async function ensureIdentity(
  issuer: Issuer,
  file: string,
  wanted: Omit<IssueOptions, 'holder'>,
  nowMs: number,
): Promise<EnsuredIdentity> {
  const found = await ensureKeyFile(file);
  const { fingerprint } = found.keyPair;
  const replaced = await isRevoked(issuer, fingerprint);
  if (!replaced && (await hasWantedToken(found, issuer, wanted, nowMs))) return { file };
  const keyPair = replaced ? createKeyPair() : found.keyPair;
  const { token } = await issue(issuer, { ...wanted, holder: keyPair }, nowMs);
  await writeKeyFile(file, { keyPair, token });
  return { file, ...(replaced ? { replaced: fingerprint } : {}) };
}

const isRevoked = async ({ store }: Issuer, id: string): Promise<boolean> => (await store?.get(id))?.revoked !== undefined;

async function hasWantedToken(
  { keyPair, token }: KeyFile,
  issuer: Issuer,
  { name, capabilities, ttlMs }: Omit<IssueOptions, 'holder'>,
  nowMs: number,
): Promise<boolean> {
  if (token === undefined) return false;
  try {
    const { grant, cluster } = identityOf({ keyPair, token });
    const same = grant.name === name && cluster === issuer.cluster && rightsOf(grant.capabilities) === rightsOf(capabilities);
    const isFresh = grant.revocableBy[0] === issuer.keyPair.fingerprint && grant.expiresAtMs - nowMs > ttlMs / 2;
    // If the clock was ahead when the token was issued, it is not valid yet.
    return same && isFresh && !timeRefusal(grant, nowMs) && !(await isRevoked(issuer, grant.id));
  } catch (error) {
    if (error instanceof ZhongkuiError) return false;
    throw error;
  }
}

const rightsOf = (capabilities: readonly Capability[]): string => capabilities.map(formatCapability).join(' ');

/**
 * Replaces the issuer's key. The old key and its tokens stay trusted for `overlapMs`, so that everybody can get a new token. The new key is added to
 * the trusted keys before it is used, so an interruption may leave an unused trusted key, but never a token that nobody accepts.
 */
export async function rotateIssuer(keys: KeyDirectory, overlapMs: number, nowMs: number): Promise<{ previous: PublicKey; issuer: Issuer }> {
  const { keyPair: previous } = await openIssuer(keys);
  const trust = await readTrustFile(keys.trustFile);
  const keyPair = createKeyPair();
  const untilMs = nowMs + overlapMs;
  const old = trust.keys
    .filter((key) => key.untilMs === undefined || key.untilMs > nowMs)
    .map((key) => ({ ...key, untilMs: Math.min(key.untilMs ?? untilMs, untilMs) }));
  if (old.length >= TRUSTED_KEYS_MAX)
    throw new ZhongkuiError(
      'KeyExists',
      `${old.length} issuer keys are still trusted, which is the maximum: to let them expire sooner, use a shorter --overlap`,
    );
  await writeTrustFile(keys.trustFile, { ...trust, keys: [keyPair, ...old] });
  await writeKeyFile(keys.issuerFile, { keyPair });
  return { previous, issuer: await openIssuer(keys) };
}
