import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { isLoopback } from '../../../services/base/is-loopback.ts';
import type { CertificatePair, ServerTls } from '../../../services/base/server-certificate.ts';
import type { RoleConfig } from '../../../services/roles/config-contract.ts';
import type { Endpoint, RoleNeeds, Setting, SettingsOf } from '../../../services/roles/contract.ts';
import type { SecurityConfig } from '../../../services/zhongkui/contract.ts';
import { callLauncher } from '../../cluster/control.ts';
import { hostFileOf } from '../../directory/host-file.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { readRestoreRecord } from '../../directory/restored-file.ts';
import { ClusterError } from '../../errors.ts';
import { type RoleName, roleOf } from '../../roles/all.ts';
import { COMMON_SETTINGS, endpointSettings } from '../../roles/settings.ts';
import { type Environment, temporalFromEnvironment } from '../../temporal-config.ts';

/** Reads a role's settings from the options of `feitian run`, or else the environment. Validates them up front, and reports all problems at once. */

/** Flag values, keyed as the `commander` package names them: `nuwaId` for `--nuwa-id`. */
export type RoleFlags = Readonly<Record<string, string | boolean | undefined>>;

type Settings = SettingsOf<typeof COMMON_SETTINGS>;
/** The scheme of addresses that are given without one: TLS if there is a certificate. */
type Scheme = 'tcp' | 'tls';

/** The roles that may run on a node that can vanish. */
const STATELESS_ROLES: readonly RoleName[] = ['balancer', 'router', 'kuafu-proxy', 'tubo'];
/** The roles that find and read files outside Pangu. */
const ROLES_WITH_SHARED_DIRECTORIES: readonly RoleName[] = ['worker', 'tubo', 'odps'];
/** Units of 0.5 have these. Ignoring them would turn off the sandbox, or let replicas share a host. */
const RENAMED_VARIABLES = { FEITIAN_FENCE: COMMON_SETTINGS.sandbox, FEITIAN_MACHINE: COMMON_SETTINGS.host };

/** One configuration for each role, in their order. With several roles in one process, each role has its own directory below `data`. */
export async function roleConfigs(roles: readonly RoleName[], flags: RoleFlags, env: Environment): Promise<RoleConfig[]> {
  const problems: string[] = [];
  for (const [old, { variable }] of Object.entries(RENAMED_VARIABLES))
    if (env[old] && env[old] !== env[variable]) problems.push(`${old} is no longer read; set ${variable} instead`);
  const read = <Declared extends Readonly<Record<string, Setting>>>(declared: Declared): SettingsOf<Declared> =>
    Object.fromEntries(Object.entries(declared).map(([key, setting]) => [key, readSetting(setting, flags, env, problems)])) as never;
  const common = read(COMMON_SETTINGS);
  const endpoints = new Map(roles.map((role) => [role, endpointOf(roleOf(role).endpoint, read, problems)]));
  const own = new Map(roles.map((role) => [role, read(roleOf(role).settings ?? {})]));
  if (problems.length > 0) throw badConfig(problems);

  const { cluster, node, rack, host, database, metrics, httpToken, proxy, cpu, memory, virtual, labels, insecure } = common;
  // With --insecure, roles do not use a certificate either.
  const scheme = common.tlsCertificate !== undefined && !insecure ? 'tls' : 'tcp';
  const withScheme = (address: string): string => (address.includes('://') ? address : `${scheme}://${address}`);
  const nuwa = common.nuwa.map(withScheme);
  const givenListen = common.listen === undefined ? undefined : withScheme(common.listen);
  const members = common.nuwaMembers.map(({ id, address }) => ({ id, address: withScheme(address) }));
  const nuwaServer = roles.includes('nuwa') ? nuwaServerOf({ ...common, listen: givenListen, nuwaMembers: members }, scheme) : undefined;
  const listen = givenListen ?? ownAddress(nuwaServer) ?? `${scheme}://127.0.0.1:0`;

  const dataDir = resolve(common.data);
  const temporal = await temporalFromEnvironment(env, join(dataDir, 'tls'));
  if (env.FEITIAN_DIR && existsSync(hostFileOf(env.FEITIAN_DIR))) {
    if (temporal) temporal.failsOver = true;
    if (nuwaServer) nuwaServer.announcesMembers = true;
  }
  const need = (what: keyof RoleNeeds, isGiven: boolean, variable: string): void => {
    const requiringRoles = roles.filter((role) => roleOf(role).needs[what]).join(', ');
    if (requiringRoles && !isGiven) problems.push(`${variable} is required by ${requiringRoles}`);
  };
  need('node', node !== undefined, nameOf(COMMON_SETTINGS.node));
  need('database', database !== undefined, nameOf(COMMON_SETTINGS.database));
  need('temporal', temporal !== undefined, 'TEMPORAL_ADDRESS');
  need('nuwa', nuwa.length > 0, nameOf(COMMON_SETTINGS.nuwa));
  if (roles.length > 1 && !listen.endsWith(':0'))
    problems.push(`${nameOf(COMMON_SETTINGS.listen)} can only set the port of a single role, not of ${roles.length}`);
  if (roles.length > 1 && roles.includes('zhongkui'))
    problems.push('zhongkui must run in its own process, because it has the key of the certificate authority');
  const security = securityOf(common, problems);
  const rdsTls = certificateOf(common.rdsCertificate, common.rdsKey, COMMON_SETTINGS.rdsCertificate, COMMON_SETTINGS.rdsKey, problems);
  if (rdsTls && !common.secure) problems.push(`${nameOf(COMMON_SETTINGS.rdsCertificate)} needs ${nameOf(COMMON_SETTINGS.secure)}`);
  for (const [role, endpoint] of endpoints) {
    const declared = roleOf(role).endpoint;
    if (!common.secure || !declared?.tls) continue;
    const files = endpoint!.tls ?? security?.tls;
    if (files) endpoint!.tls = withLauncherNames(files, env.FEITIAN_DIR);
    else problems.push(`with --secure, ${role} needs ${nameOf(endpointSettings(declared).certificate!)}, or the host's certificate`);
  }
  // With --insecure, the schemes of the group's addresses do not matter, for example when a group is restored.
  const listenAddresses = [givenListen, insecure ? undefined : ownAddress(nuwaServer)].filter((each) => each !== undefined);
  problems.push(...schemeProblems({ answers: [...new Set(listenAddresses)], nuwa, certified: scheme === 'tls', insecure }));
  for (const name of ['requireSubmitter', 'secure'] as const)
    if (common[name] && insecure)
      problems.push(`${nameOf(COMMON_SETTINGS[name])} requires keys, so it cannot be combined with ${nameOf(COMMON_SETTINGS.insecure)}`);
  const lasting = common.compute ? roles.filter((role) => !STATELESS_ROLES.includes(role)) : [];
  if (lasting.length > 0)
    problems.push(`${nameOf(COMMON_SETTINGS.compute)} is for a node that may vanish, so it can't run ${lasting.join(', ')}`);
  if (problems.length > 0) throw badConfig(problems);

  const restored = roles.includes('dayu-master') && env.FEITIAN_DIR ? await readRestoreRecord(env.FEITIAN_DIR) : undefined;
  const paths = (all: readonly string[]): string[] => all.map((each) => resolve(each.trim()));
  return roles.map((role) => ({
    cluster,
    dataDir: roles.length > 1 ? join(dataDir, role) : dataDir,
    listen,
    nuwa,
    metrics,
    resources: { cpu, memoryMiB: memory, ...(Object.keys(virtual).length > 0 ? { virtual } : {}) },
    ...(common.compute ? { isCompute: true } : {}),
    ...(role === 'tubo' && common.sandbox ? { useSandbox: true } : {}),
    ...(role === 'tubo' && Object.keys(labels).length > 0 ? { labels } : {}),
    ...(role === 'dayu-master' && restored ? { restoredAtMs: Date.parse(restored.at) } : {}),
    ...(role === 'nuwa' && nuwaServer ? { nuwaServer } : {}),
    ...(roleOf(role).endpoint ? { endpoint: endpoints.get(role)! } : {}),
    ...(roleOf(role).settings ? { settings: own.get(role)! } : {}),
    ...(node ? { node: { id: node, rack, ...(host ? { machine: host } : {}) } } : {}),
    ...(role === 'pangu-chunk' && common.disks.length > 0 ? { disks: paths(common.disks) } : {}),
    ...(security ? { security } : {}),
    ...(common.secure ? { isSecure: true } : {}),
    ...(common.caFile ? { caFile: resolve(common.caFile) } : {}),
    ...(role === 'tubo' && rdsTls ? { rdsTls } : {}),
    ...(role === 'tubo' && common.clientCertificate ? { clientCertificateFile: resolve(common.clientCertificate) } : {}),
    ...(httpToken ? { httpTokenFile: resolve(httpToken) } : {}),
    ...(proxy ? { proxy } : {}),
    ...(role === 'worker' && common.requireSubmitter ? { requireSubmitter: true } : {}),
    ...(ROLES_WITH_SHARED_DIRECTORIES.includes(role) && common.sharedDirectories.length > 0
      ? { sharedDirectories: paths(common.sharedDirectories) }
      : {}),
    ...(database ? { databaseUrl: database } : {}),
    ...(temporal ? { temporal } : {}),
  }));
}

function readSetting(setting: Setting, flags: RoleFlags, env: Environment, problems: string[]): unknown {
  const key = longFlag(setting)
    .slice(2)
    .replaceAll(/-(.)/g, (_, character: string) => character.toUpperCase());
  const { data, error } = setting.schema.safeParse(flags[key] ?? (env[setting.variable] || undefined));
  for (const { message } of error?.issues ?? []) problems.push(`${nameOf(setting)} ${message}`);
  return data;
}

const longFlag = ({ flag }: Setting): string => flag.split(' ')[0]!;
const nameOf = (setting: Setting): string => `${longFlag(setting)} (${setting.variable})`;

/** Roles only serve unauthenticated callers if --insecure is set. */
function securityOf({ identity, trust, insecure, tlsCertificate, tlsKey }: Settings, problems: string[]): SecurityConfig | undefined {
  if (insecure) return undefined;
  if (identity === undefined || trust === undefined) {
    problems.push(
      `${nameOf(COMMON_SETTINGS.identity)} and ${nameOf(COMMON_SETTINGS.trust)} are required: the key of this process and the issuers that it trusts (see \`feitian key --help\`); ${nameOf(COMMON_SETTINGS.insecure)} turns authentication off`,
    );
    return undefined;
  }
  const tls = certificateOf(tlsCertificate, tlsKey, COMMON_SETTINGS.tlsCertificate, COMMON_SETTINGS.tlsKey, problems);
  return { identityFile: resolve(identity), trustFile: resolve(trust), ...(tls ? { tls } : {}) };
}

/** The address and certificate with which a role serves external clients. */
function endpointOf(
  endpoint: Endpoint | undefined,
  read: (declared: Readonly<Record<string, Setting>>) => Record<string, unknown>,
  problems: string[],
): RoleConfig['endpoint'] {
  if (!endpoint) return undefined;
  const declared = endpointSettings(endpoint);
  const { listen, certificate, key } = read(declared) as { listen: string; certificate?: string; key?: string };
  const tls = endpoint.tls && certificateOf(certificate, key, declared.certificate!, declared.key!, problems);
  return { listen, ...(tls ? { tls } : {}) };
}

/** In a local cluster, the launcher has the certificates for further server names. */
function withLauncherNames(files: ServerTls, dir: string | undefined): ServerTls {
  const layout = dir ? clusterLayoutOf(dir) : undefined;
  if (files.certificateFile !== layout?.certificates.endpoints) return files;
  if (existsSync(hostFileOf(layout.dir)))
    return {
      ...files,
      certificateFor: async (name) => (await import('../../hosts/keys/name-certificate.ts')).certificateForName(layout.dir, name),
    };
  return {
    ...files,
    certificateFor: (name) => callLauncher(layout.controlSocket, { method: 'certificateFor', name }) as Promise<CertificatePair | null>,
  };
}

function certificateOf(
  certificate: string | undefined,
  key: string | undefined,
  certificateSetting: Setting,
  keySetting: Setting,
  problems: string[],
) {
  if (certificate !== undefined && key !== undefined) return { certificateFile: resolve(certificate), keyFile: resolve(key) };
  if (certificate !== undefined || key !== undefined)
    problems.push(`${nameOf(certificateSetting)} and ${nameOf(keySetting)} must be set together`);
  return undefined;
}

/** Reports addresses that need a certificate when there is none, and plain addresses when there is one. */
function schemeProblems({
  answers: listenAddresses,
  nuwa,
  certified,
  insecure,
}: {
  answers: string[];
  nuwa: string[];
  certified: boolean;
  insecure: boolean;
}): string[] {
  const tlsAddress = [...listenAddresses, ...nuwa].find((address) => address.startsWith('tls://'));
  const { tlsCertificate, tlsKey } = COMMON_SETTINGS;
  if (!certified)
    return tlsAddress === undefined
      ? []
      : [`${tlsAddress} needs ${nameOf(tlsCertificate)} and ${nameOf(tlsKey)}: this host's certificate (\`feitian key join\`)`];
  if (insecure) return [];
  return listenAddresses
    .filter((address) => address.startsWith('tcp://') && !isLoopback(address.replace(/^tcp:\/\/|:\d+\/?$/g, '')))
    .map((address) => `${address} would be unencrypted although there is a certificate; use ${address.replace('tcp:', 'tls:')}`);
}

/** The settings of this process's Nuwa server; undefined for a lone server that needs none. Errors: BadConfig. */
function nuwaServerOf(
  { nuwaId: id, nuwaMembers: members, zookeeper, nuwaLeaseReads, listen }: Settings,
  scheme: Scheme,
): RoleConfig['nuwaServer'] {
  const { nuwaId, nuwaMembers } = COMMON_SETTINGS;
  if (id === undefined) {
    if (members.length > 0)
      throw badConfig([`${nameOf(nuwaId)} must be set too, to say which member of ${nameOf(nuwaMembers)} this server is`]);
    if (zookeeper === undefined) return undefined;
    const own = { id: 'nuwa-1', address: listen ?? `${scheme}://127.0.0.1:0` };
    return { id: own.id, members: [own], zookeeper };
  }
  if (members.length > 0 && !members.some((member) => member.id === id))
    throw badConfig([`${nameOf(nuwaMembers)} must include ${id}, as ${id}=${scheme}://host:port`]);
  return { id, members, ...(zookeeper ? { zookeeper } : {}), ...(nuwaLeaseReads === 'on' ? { leaseReads: true } : {}) };
}

/** The address of this process's Nuwa server in its group's member list. */
function ownAddress(server: RoleConfig['nuwaServer']): string | undefined {
  return server?.members.find(({ id }) => id === server.id)?.address;
}

function badConfig(problems: string[]): ClusterError {
  return new ClusterError('BadConfig', problems.join('; '));
}
