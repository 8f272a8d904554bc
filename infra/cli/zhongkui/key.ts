import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Command } from 'commander';
import { hasCode, messageOf } from '../../../services/base/errors.ts';
import {
  createKeyPair,
  delegate,
  ensureIssuer,
  formatCapability,
  formatKeyFile,
  formatPublicKey,
  identityOf,
  issue,
  type KeyDirectory,
  type KeyPair,
  keyDirectory,
  openIssuer,
  readKeyFile,
  revoke,
  rotateIssuer,
  rotateKeyFile,
  TOKEN_TTL_MS_MAX,
  writeKeyFile,
} from '../../../services/zhongkui/client.ts';
import type { Capability } from '../../../services/zhongkui/contract.ts';
import { REPLACED } from '../../../services/zhongkui/core/revocation.ts';
import { ADMIN } from '../../../services/zhongkui/key-directory.ts';
import { readHost } from '../../directory/host-file.ts';
import { readCapability } from '../../roles/read-capability.ts';
import { areKeysShared, withKeysLock } from '../../security/keys-lock.ts';
import { memberRights, teamOf } from '../../security/teams.ts';
import { action, say, UsageError } from '../../terminal/action.ts';
import { type ResultWithText, resultWithText, textOf, type VerbOptions } from '../../terminal/answer.ts';
import { readTextInput } from '../../terminal/read-input.ts';
import { formatTime } from '../../terminal/units.ts';
import { type NuwaOptions, nuwaVerb, withNuwa } from '../nuwa/nuwa-verb.ts';
import { durationOption } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { discoveryWarning } from './discovery-warning.ts';
import { grantAccessKey } from './grant-access-key.ts';
import { issuerRevocationWarning, trustedKeys } from './issuer-guard.ts';
import { registerAdmin } from './key-admin.ts';
import { registerExport } from './key-export.ts';
import { assertHostsSurvive, assertIssuerOverlap, prepareKeys, rotateAuthority } from './key-hosts.ts';
import { registerInvite } from './key-invite.ts';
import { registerJoin } from './key-join.ts';
import { FORCE_OPTION, isStdout, writeKeyOutput } from './key-out.ts';
import { registerReissue } from './key-reissue.ts';
import { registerRoles } from './key-roles.ts';
import { registerS3 } from './key-s3.ts';
import { ACCESS_KEYS, registerSecret, rotateAccessKeys } from './key-secret.ts';
import { registerSql } from './key-sql.ts';
import { createMember, teamName } from './key-team.ts';
import { describeKey, describeToken, keyTable, keyViewOf, keyViews, publicViewOf, recordTable, tokenViewOf } from './key-view.ts';
import { isPath, keyFileOf, putNewKey, qualifiedName, resolveHolder, resolveKeyOrToken, revocationTargets } from './keys.ts';
import { lockoutWarning } from './own-key-guard.ts';
import { describeStopped, stoppedByKeys } from './stopped-schedules.ts';

const DAY_MS = 86_400_000;
const OVERLAP_MS = 3_600_000;

/** `feitian key …`: manages the key files in `<dir>/keys`. Revocations and teams contact the cluster; `of` is the fingerprint or token id to revoke. */
export function register(program: Command): void {
  const key = program.command('key').description('keys of users and services, and their rights');
  registerJoin(key);
  registerRoles(key);
  registerS3(key);
  registerSql(key);
  registerAdmin(key);
  registerExport(key);
  registerReissue(key);
  registerSecret(key);
  registerInvite(key);

  verb(
    key,
    'create <name>',
    'make a key for a user (alice) or a service (service/backup), without any rights yet, unless it is for a team. `issuer` makes the key that signs all rights',
    'feitian key create alice',
    'feitian key create ann --team sales',
    'feitian key create service/backup --out /etc/feitian/backup.pem',
  )
    .option(
      '--team <team>',
      "give it the team's quota group, directory, schema and bucket, and print the variables for Temporal, psql and S3 clients",
      teamName,
    )
    .option('--out <file>', 'write the key to this file instead of <dir>/keys; - is standard output')
    .option(...FORCE_OPTION)
    .option('--cluster <name>', 'cluster name for a new issuer', 'local')
    .answer(create, textOf);

  verb(key, 'list', 'list the keys in this directory, their rights and when they expire', 'feitian key list', 'feitian key list --issued')
    .option('--issued', 'list all tokens that the issuer signed, including revoked ones')
    .answer(list, ({ keys, issued }, options) => {
      if (options.issued) return issued.length > 0 ? recordTable(issued, Date.now()) : 'no tokens were issued here';
      return keys.length > 0 ? keyTable(keys) : `there are no keys in ${keysOf(options).path}; make one with: feitian key create`;
    });

  verb(
    key,
    'grant <who> [capabilities...]',
    'give rights to a key: <resource>:<operation>,…[;callsPerSecond=<n>][;bytesPerCall=<n>] with operations read, write, run, admin, peer. <who> is a name, a key file, or the file of a public key. New rights replace the old ones',
    'feitian key grant alice pangu://local/books:read,write nuwa://local/services:read --ttl 30d',
    'feitian key grant bob.pub pangu://local/books/shared:read nuwa://local/services:read --as alice --out for-bob.token',
  )
    .addOption(durationOption('--ttl <time>', 'validity period, such as 12h', '30d'))
    .option('--team <team>', 'also give the rights of a member of this team', teamName)
    .option('--as <who>', 'delegate some rights of this identity, without using the issuer')
    .option('--name <name>', 'name of the holder: user/<name>, or with --as the name of that identity plus a suffix')
    .option(
      '--out <file>',
      'write the token to this file, when the key of the holder is on another host; - is standard output, the default for a public key',
    )
    .option(...FORCE_OPTION)
    .answer(grant, ({ id, name, capabilities: given, expiresAtMs, file, hint }) => {
      const rights = given.map((each) => `  ${formatCapability(each)}`);
      return [`${name} may, until ${formatTime(expiresAtMs)}:`, ...rights, `token ${id} is in ${file}`, ...(hint ? [hint] : [])].join('\n');
    });

  verb(
    key,
    'take <who> <token>',
    'add a token that was granted on another host to a key file; - is standard input',
    'feitian key take bob for-bob.token',
  ).answer(installToken, ({ file, name, expiresAtMs }) => `${file} is ${name} until ${formatTime(expiresAtMs)}`);

  nuwaVerb(
    key,
    'rotate <who>',
    'replace a key by a new one with the same rights. Running processes load it without a restart. The old key is revoked after --overlap. On hosts, `authority` is the root of the certificates. `access-keys` gives all access keys new secrets, at once',
    'feitian key rotate service/backup --overlap 10m',
    'feitian key rotate issuer --overlap 30d',
    'feitian key rotate access-keys',
  )
    .addOption(durationOption('--overlap <time>', 'how long the old key stays valid (issuer: 30d, others: 1h)'))
    .answer(rotate, textOf);

  nuwaVerb(
    key,
    'revoke <who>',
    'revoke all keys of a user, or one key or token by its id, and everything that was delegated from it; takes effect everywhere within 30 seconds. Lists the schedules that this stops. Put -- before a fingerprint that begins with a dash',
    'feitian key revoke alice --reason "laptop stolen"',
    'feitian key revoke 7h2k9m4p0qrs8t1v',
  )
    .option('--reason <text>', 'shown to callers that are refused', 'revoked by an administrator')
    .option('--force', "also revoke the issuer's key, which ends every token that it signed, or the key that this command itself uses")
    .answer(revokeVerb, (result) => {
      const { revoked, name, others = [] } = result;
      const lines = [revoked, ...others].map((each) => `${each}${name === undefined ? '' : ` (${name})`} is revoked`);
      return [...lines, ...describeStopped(result)].join('\n');
    });

  verb(
    key,
    'show <what>',
    'show what a key, an identity or a token is; - is standard input. Never prints the private key',
    'feitian key show alice',
    'feitian key show for-bob.token',
    'feitian key show bob --public > bob.pub',
  )
    .option('--public', 'print the public key in PEM, which you can give to others')
    .answer(show, describeShown);

  for (const command of key.commands)
    command.hook('preAction', async () => {
      await action(prepareKeys)(command);
      if (process.exitCode) process.exit();
    });
}

async function create(
  who: string,
  options: VerbOptions & OutOptions & { cluster: string; team?: string },
): Promise<ResultWithText | undefined> {
  const { team, out } = options;
  if (team && who === 'issuer') throw new UsageError('the issuer cannot be a member of a team');
  if (team && out === '-') throw new UsageError('--team prints variables that name the key file, so --out needs a file');
  const keys = keysOf(options);
  if (who === 'issuer') {
    const found = existsSync(keys.issuerFile);
    const { cluster, keyPair } = await withKeysLock(keys.path, () => ensureIssuer(keys, readHost(options.dir)?.cluster ?? options.cluster));
    const { fingerprint } = keyPair;
    const { issuerFile: file, trustFile } = keys;
    const text = `issuer of cluster ${cluster}${found ? ', unchanged' : ''}\n${fingerprint}\n${file}\nservers trust it through ${trustFile}`;
    return resultWithText(text, { name: 'issuer', fingerprint, cluster, file, trustFile });
  }
  const name = qualifiedName(who);
  const file = options.out ?? keys.fileOf(name);
  const store = async (keyPair: KeyPair): Promise<string | undefined> => {
    if (out === undefined) return await withKeysLock(keys.path, () => putNewKey(keys, file, keyPair));
    await writeKeyOutput(file, formatKeyFile({ keyPair }), options.force);
    return undefined;
  };
  if (team) return await createMember(options.dir, keys, { name, team, file, store });
  const keyPair = createKeyPair();
  const replaced = await store(keyPair);
  if (isStdout(file)) return undefined;
  const { fingerprint } = keyPair;
  const text = `${name}\n${fingerprint}\n${file}${replaced === undefined ? '' : `\nreplaces ${replaced}, which was revoked`}`;
  return resultWithText(text, { name, fingerprint, file, replaced });
}

async function list(options: VerbOptions & { issued?: boolean }) {
  const keys = keysOf(options);
  const issued = await keys.store.list();
  return { keys: await keyViews(keys, issued, await trustedKeys(keys)), issued };
}

interface OutOptions {
  out?: string;
  force?: boolean;
}

interface GrantOptions extends VerbOptions, OutOptions {
  ttl: number;
  as?: string;
  team?: string;
  name?: string;
}

async function grant(who: string, texts: string[], options: GrantOptions) {
  const keys = keysOf(options);
  const { team, as: delegator } = options;
  if (!team && texts.length === 0) throw new UsageError('name the rights to give, or a team with --team');
  const capabilities = texts.map(readCapability);
  if (team) {
    const { cluster } = delegator === undefined ? await openIssuer(keys) : identityOf(await readKeyAndToken(keyFileOf(keys, delegator)));
    capabilities.unshift(...memberRights(team, cluster));
  }
  return await withKeysLock(lockDirectoryOf(keys, who), () => grantLocked(keys, who, capabilities, options));
}

/** Runs while the key directory is locked. @returns undefined if the token itself was written to stdout */
async function grantLocked(keys: KeyDirectory, who: string, capabilities: Capability[], options: GrantOptions) {
  const { holder, file, name: holderName } = await resolveHolder(keys, who);
  const out = options.out ?? (file ? undefined : '-');
  const wanted = { holder, capabilities, ttlMs: options.ttl };
  const delegator = options.as === undefined ? undefined : identityOf(await readKeyAndToken(keyFileOf(keys, options.as)));
  const name = options.name ?? (delegator ? delegator.name : holderName);
  if (name === undefined) throw new UsageError(`${who} has no name yet; give one with --name, such as user/alice`);
  const wasMember = !delegator && (await keys.store.list()).some((issued) => issued.name === name && teamOf(issued.capabilities));
  const { token, id, expiresAtMs } = delegator
    ? await delegate(delegator, { ...wanted, name })
    : await issue(await openIssuer(keys), { ...wanted, name });
  const target = out ?? file!;
  // A token is useless without its key, but it reveals what its holder may do, so --out does not overwrite files by default.
  if (out !== undefined) await writeKeyOutput(out, `${token}\n`, options.force);
  else await writeKeyFile(target, { keyPair: (await readKeyFile(target)).keyPair, token });
  if (wasMember) await grantAccessKey(options.dir, { name, key: holder.fingerprint }, capabilities, expiresAtMs);
  const hint = discoveryWarning(capabilities);
  if (!isStdout(target)) return { id, name, holder: holder.fingerprint, capabilities, expiresAtMs, file: target, hint };
  if (hint !== undefined) process.stderr.write(`feitian: ${hint}\n`);
  return undefined;
}

async function installToken(who: string, source: string, options: VerbOptions) {
  const keys = keysOf(options);
  const file = keyFileOf(keys, who);
  const token = (await readTextInput(source)).trim();
  const { name, grant } = await withKeysLock(lockDirectoryOf(keys, who), async () => {
    const { keyPair } = await readKeyFile(file);
    const identity = identityOf({ keyPair, token });
    await writeKeyFile(file, { keyPair, token });
    return identity;
  });
  return { id: grant.id, name, capabilities: grant.capabilities, expiresAtMs: grant.expiresAtMs, file };
}

async function rotate(who: string, options: NuwaOptions & { overlap?: number }): Promise<ResultWithText> {
  const keys = keysOf(options);
  const nowMs = Date.now();
  if (who === ACCESS_KEYS) return await rotateAccessKeys(options);
  if (who === 'authority' && areKeysShared(keys.path)) return await rotateAuthority(readHost(options.dir)!, options.overlap);
  if (who === 'issuer') {
    const untilMs = nowMs + (options.overlap ?? 30 * DAY_MS);
    assertIssuerOverlap(keys, untilMs - nowMs);
    const { issuer, previous } = await withKeysLock(keys.path, () => rotateIssuer(keys, untilMs - nowMs, nowMs));
    const { fingerprint } = issuer.keyPair;
    const text = `issuer: ${fingerprint}\ntokens signed by ${previous.fingerprint} stay valid until ${formatTime(untilMs)}`;
    return resultWithText(text, { name: 'issuer', fingerprint, previous: previous.fingerprint, untilMs });
  }
  const rotated = await withKeysLock(lockDirectoryOf(keys, who), () => rotateKeyFile(keyFileOf(keys, who), keys, nowMs));
  const fromMs = nowMs + (options.overlap ?? OVERLAP_MS);
  const { name = qualifiedName(who), previous, fingerprint, expiresAtMs, dependsOnPrevious } = rotated;
  const revokesPrevious = expiresAtMs !== undefined && !dependsOnPrevious;
  // The new key is already in place. If Nuwa cannot be reached, the old key stays valid until its token expires, and the error says so.
  if (revokesPrevious) await revokeEverywhere(keys, options, { of: previous, name, fromMs, reason: REPLACED + fingerprint, nowMs });
  const old = revokesPrevious ? `is valid until ${formatTime(fromMs)}` : 'had no token that needs to be revoked';
  const state = dependsOnPrevious ? 'delegated its rights to the new key: do not revoke it, and ask for a new token soon' : old;
  const previousUntilMs = revokesPrevious ? fromMs : undefined;
  return resultWithText(`${name}: ${fingerprint}\n${previous} ${state}`, { name, fingerprint, previous, previousUntilMs, expiresAtMs });
}

async function revokeVerb(who: string, options: NuwaOptions & { reason: string; force?: boolean }) {
  const keys = keysOf(options);
  const nowMs = Date.now();
  const targets = await revocationTargets(keys, who, nowMs);
  for (const { of } of targets) await assertHostsSurvive(keys, of, nowMs);
  for (const { of } of options.force ? [] : targets) {
    const warning = (await issuerRevocationWarning(keys, of, nowMs)) ?? (await lockoutWarning(options.dir, of));
    if (warning !== undefined) throw new Error(warning);
  }
  for (const target of targets) await revokeEverywhere(keys, options, { ...target, reason: options.reason, nowMs });
  if (targets[0]!.name === ADMIN && (await keys.store.list()).some(({ capabilities }) => teamOf(capabilities)))
    say(
      'feitian: the access keys that this key has made end too, and with a gate so does their work; for each member, run: feitian key reissue NAME',
    );
  const ids = targets.map(({ of }) => of);
  const [revoked, ...others] = ids;
  const stopped = await stoppedByKeys(options, ids);
  return { revoked: revoked!, name: targets[0]!.name, reason: options.reason, ...(others.length > 0 && { others }), ...stopped };
}

/** Revokes in Nuwa first, where servers look; then in the local list of issued tokens, so that the issuer signs no more tokens for this key. */
async function revokeEverywhere(
  keys: KeyDirectory,
  options: NuwaOptions,
  {
    of,
    name = '',
    reason,
    fromMs,
    expiresAtMs,
    nowMs,
  }: { of: string; name?: string; reason: string; fromMs?: number; expiresAtMs?: number; nowMs: number },
): Promise<void> {
  // No existing token can live longer than this, and a revoked key gets no new ones.
  const until = expiresAtMs ?? nowMs + TOKEN_TTL_MS_MAX;
  await withNuwa(options, (nuwa) => revoke(nuwa, { of, reason, expiresAtMs: until, fromMs })).catch((error: unknown) => {
    const why = hasCode(error, 'PermissionDenied') ? "that needs the administrator's key" : 'Nuwa could not be reached';
    const state = fromMs === undefined ? '' : '. The new key is in place, and the old one works until you revoke its fingerprint';
    throw new Error(`${of} is not revoked, because ${why}: ${messageOf(error)}${state}`, { cause: error });
  });
  await withKeysLock(keys.path, async () => {
    const known = (await keys.store.list()).find(({ id }) => id === of);
    const placeholderRecord = { id: of, name, holder: of, issuer: '', capabilities: [], issuedAtMs: nowMs, expiresAtMs: until };
    await keys.store.put({ ...(known ?? placeholderRecord), revoked: { fromMs: fromMs ?? nowMs, reason } });
  });
}

async function show(what: string, options: VerbOptions & { public?: boolean }) {
  const keys = keysOf(options);
  const found = await resolveKeyOrToken(keys, what);
  const publicKey = found.kind === 'key' ? found.file.keyPair : found.kind === 'public' ? found.key : undefined;
  if (options.public) {
    if (!publicKey) throw new UsageError(`${what} is a token; only keys have a public key to print`);
    return { fingerprint: publicKey.fingerprint, pem: formatPublicKey(publicKey) };
  }
  const issued = await keys.store.list();
  const trusted = await trustedKeys(keys);
  if (found.kind === 'token') return tokenViewOf(found.token, issued, trusted);
  return found.kind === 'key' ? keyViewOf(found.file, issued, trusted) : publicViewOf(found.key, issued, trusted);
}

function describeShown(shown: Awaited<ReturnType<typeof show>>): string {
  if ('pem' in shown) return shown.pem.trimEnd();
  return 'fingerprint' in shown ? describeKey(shown) : describeToken(shown);
}

const keysOf = ({ dir }: VerbOptions): KeyDirectory => keyDirectory(join(dir, 'keys'));

/** The directory whose lock protects a key file, so that two changes to the same key run one after the other. */
const lockDirectoryOf = (keys: KeyDirectory, who: string): string => (isPath(who) && !areKeysShared(keys.path) ? dirname(who) : keys.path);

async function readKeyAndToken(path: string): Promise<{ keyPair: Awaited<ReturnType<typeof readKeyFile>>['keyPair']; token: string }> {
  const { keyPair, token } = await readKeyFile(path);
  if (token === undefined) throw new Error(`${path} has a key but no token, so it has no rights to delegate`);
  return { keyPair, token };
}
