/**
 * Makes the keys of a multi-host deployment; in a local cluster, the launcher does this at each start. Every process gets its own key, with a token
 * for the rights of its roles. Running it again only renews tokens that are past half of their lifetime or whose rights have changed.
 */
import { hasCode } from '../../services/base/errors.ts';
import { ensureIdentity, ensureIssuer, keyDirectory, readTrustFile, writeTrustFile } from '../../services/zhongkui/client.ts';
import { ClusterError } from '../errors.ts';
import { withKeysLock } from '../security/keys-lock.ts';
import { isRoleName, ROLE_NAMES, type RoleName, roleOf } from './all.ts';
import { adminGrants, combinedRoleGrants } from './role-grants.ts';

/** A process that needs a key. */
export interface KeyedProcess {
  /** The name after `service/`, such as `worker`, `nuwa/nuwa-1` or `node/m1`. */
  readonly name: string;
  readonly roles: readonly RoleName[];
}

export interface Deployment {
  /** Names of the nodes. A node's roles share one key, whether they run in one process or in several. */
  nodes?: readonly string[];
  /** Names of the servers in the group. @default one key for all servers */
  nuwaServers?: readonly string[];
  /** Roles that share a process, by the name of the process. */
  together?: Readonly<Record<string, readonly string[]>>;
}

const NAME = /^[a-z0-9][a-z0-9-]{0,62}$/;

/** The processes of a deployment that need a key. Errors: BadConfig, which lists all problems. */
export function processesNeedingKeys({ nodes = [], nuwaServers = [], together = {} }: Deployment): KeyedProcess[] {
  const nodeRoles = ROLE_NAMES.filter((role) => roleOf(role).needs.node);
  const problems = [...nodes, ...nuwaServers, ...Object.keys(together)]
    .filter((name) => !NAME.test(name))
    .map((name) => `${JSON.stringify(name)} is not a valid name: use lower-case letters, digits and dashes`);
  for (const [name, roles] of Object.entries(together)) {
    if (isRoleName(name) || name === 'node') problems.push(`${name} is the name of a role; choose another name for the process`);
    problems.push(...roles.filter((role) => !isRoleName(role)).map((role) => `${name} has an unknown role: ${role}`));
    if (roles.includes('zhongkui')) problems.push('zhongkui must run in its own process');
  }
  if (problems.length > 0) throw new ClusterError('BadConfig', problems.join('; '));
  const standaloneRoles = ROLE_NAMES.filter((role) => !roleOf(role).needs.node && !(role === 'nuwa' && nuwaServers.length > 0));
  return [
    ...standaloneRoles.map((role) => ({ name: role, roles: [role] })),
    ...nuwaServers.map((id) => ({ name: `nuwa/${id}`, roles: ['nuwa'] as const })),
    ...nodes.map((id) => ({ name: `node/${id}`, roles: nodeRoles })),
    ...Object.entries(together).map(([name, roles]) => ({ name, roles: roles as RoleName[] })),
  ];
}

export interface RoleKeysOptions {
  /** Directory with the issuer's key, the administrator's key and the issuer's records. */
  keys: string;
  /** Directory for the keys of the processes and the trust file, without the issuer's key. @default the same directory */
  out?: string;
  cluster: string;
  processes: readonly KeyedProcess[];
  ttlMs: number;
  /** Overwrite a trust file of another cluster. @default false */
  force?: boolean;
}

export interface RoleKeys {
  trustFile: string;
  adminFile: string;
  identities: { name: string; roles: readonly RoleName[]; file: string }[];
  /** Names of the processes whose key had been revoked and was replaced. */
  madeAnew: string[];
}

/** Errors: KeyExists (the keys belong to another cluster), KeyUnsafe. */
export function ensureRoleKeys(options: RoleKeysOptions, nowMs: number): Promise<RoleKeys> {
  return withKeysLock(options.keys, () => ensureAll(options, nowMs));
}

async function ensureAll(
  { keys: path, out = path, cluster, processes, ttlMs, force = false }: RoleKeysOptions,
  nowMs: number,
): Promise<RoleKeys> {
  const keys = keyDirectory(path);
  const target = keyDirectory(out);
  const issuer = await ensureIssuer(keys, cluster);
  const madeAnew: string[] = [];
  const ensure = async (file: string, name: string, capabilities: ReturnType<typeof adminGrants>): Promise<string> => {
    const { replaced } = await ensureIdentity(issuer, file, { name, capabilities, ttlMs }, nowMs);
    if (replaced !== undefined) madeAnew.push(name);
    return file;
  };
  const adminFile = await ensure(keys.fileOf('user/admin'), 'user/admin', adminGrants(cluster));
  // Write the trust file first, because tokens are useless until their issuer is trusted.
  if (target.path !== keys.path) {
    if (!force) await assertOurs(target.trustFile, cluster);
    await writeTrustFile(target.trustFile, await readTrustFile(keys.trustFile));
  }
  const identities = [];
  for (const { name, roles } of processes) {
    const fullName = `service/${name}`;
    identities.push({ name: fullName, roles, file: await ensure(target.fileOf(fullName), fullName, combinedRoleGrants(roles, cluster)) });
  }
  return { trustFile: target.trustFile, adminFile, identities, madeAnew };
}

/** Only overwrites a trust file of the same cluster. */
async function assertOurs(trustFile: string, cluster: string): Promise<void> {
  const found = await readTrustFile(trustFile).catch((error: unknown) => {
    if (hasCode(error, 'NoSuchKey')) return undefined;
    if (hasCode(error, 'KeyMalformed')) return { cluster: undefined };
    throw error;
  });
  if (found && found.cluster !== cluster)
    throw new ClusterError('BadConfig', `${trustFile} already exists and does not belong to cluster ${cluster}; overwrite it with --force`);
}
