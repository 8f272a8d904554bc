/** The flags and variables of `feitian run` that several roles read. Those of a single role are declared in its `role.ts`. */
import { availableParallelism, totalmem } from 'node:os';
import { z } from 'zod';
import { type Endpoint, type Setting, setting } from '../../services/roles/contract.ts';
import { ROLES } from './all.ts';

const NAME = /^[a-z0-9][a-z0-9-]{0,62}$/;
const name = z.string().regex(NAME, 'must be lower-case letters, digits and dashes');
const path = z.string().min(1);
const hostAndPort = z.string().regex(/^[^/\s]+:\d{1,5}$/, 'must be host:port');
/** An address without a scheme uses TLS if the process has a certificate (config.ts). */
const address = z.string().regex(/^((tcp|tls):\/\/)?[^/\s]+:\d{1,5}$/, 'must be tcp://host:port or tls://host:port');

const list = z
  .string()
  .default('')
  .transform((text) => text.split(',').filter((part) => part.trim() !== ''));

/** A boolean: a command-line flag, or `on` or `off` in a variable. */
const flag = z.union([z.boolean(), z.enum(['on', 'off']).transform((text) => text === 'on')]).default(false);

/** `nuwa-1=tcp://host:port,nuwa-2=…` */
const members = list
  .transform((parts) => parts.map((part) => ({ id: part.split('=')[0]!.trim(), address: part.slice(part.indexOf('=') + 1).trim() })))
  .pipe(z.array(z.object({ id: name, address })))
  .refine((all) => new Set(all.map(({ id }) => id)).size === all.length, 'names a server twice');

/** `name=value,name=value` */
const pairs = list
  .pipe(z.array(z.string().regex(/^\s*[\w.-]+\s*=\s*[^=]+$/, 'must be name=value, with commas between several')))
  .transform((all) => Object.fromEntries(all.map((part) => part.split('=').map((text) => text.trim()) as [string, string])));

const amounts = pairs.pipe(
  z.record(
    z.string(),
    z
      .string()
      .regex(/^\d+(\.\d+)?$/, 'must be numbers, such as gpu=2')
      .transform(Number),
  ),
);

export const COMMON_SETTINGS = {
  cluster: setting('--cluster <name>', 'FEITIAN_CLUSTER', 'name of the cluster', name.default('local')),
  node: setting(
    '--node <id>',
    'FEITIAN_NODE',
    'id of this node, for roles that belong to a node; oss reads from its disks directly',
    name.optional(),
  ),
  rack: setting('--rack <name>', 'FEITIAN_RACK', 'rack of this node', name.default('rack-a')),
  host: setting(
    '--host <name>',
    'FEITIAN_HOST',
    'physical host, if several nodes share one: replicas on them count as one location',
    name.optional(),
  ),
  disks: { ...setting('--disk <directory>', 'FEITIAN_DISKS', 'for a chunk server: directory for its chunks', list), repeats: true },
  data: setting(
    '--data <directory>',
    'FEITIAN_DATA',
    'data directory of the role',
    z.string({ error: 'must name a directory' }).min(1, 'must name a directory'),
  ),
  listen: setting(
    '--listen <tcp://host:port>',
    'FEITIAN_LISTEN',
    'address to listen on for calls, tls:// with a certificate; port 0 picks a free port',
    address.optional(),
  ),
  nuwa: setting('--nuwa <addresses>', 'FEITIAN_NUWA', 'addresses of the Nuwa servers, separated by commas', list.pipe(z.array(address))),
  database: setting(
    '--database <url>',
    'FEITIAN_DATABASE_URL',
    'address of Postgres',
    z
      .string()
      .regex(/^postgres(ql)?:\/\//, 'must be postgres://…')
      .optional(),
  ),
  metrics: setting(
    '--metrics <host:port>',
    'FEITIAN_METRICS',
    'address to serve metrics on; port 0 picks a free port',
    hostAndPort.default('127.0.0.1:0'),
  ),
  httpToken: setting(
    '--http-token <file>',
    'FEITIAN_HTTP_TOKEN_FILE',
    'file with the token that HTTP requests must send, also for metrics',
    path.optional(),
  ),
  identity: setting('--identity <file>', 'FEITIAN_IDENTITY', 'file with the key and token of this process', path.optional()),
  trust: setting('--trust <file>', 'FEITIAN_TRUST', 'file with the issuers whose tokens are accepted', path.optional()),
  tlsCertificate: setting(
    '--tls-certificate <file>',
    'FEITIAN_TLS_CERTIFICATE',
    'certificate of this host; all calls then use TLS',
    path.optional(),
  ),
  tlsKey: setting('--tls-key <file>', 'FEITIAN_TLS_KEY', 'key of that certificate', path.optional()),
  insecure: setting('--insecure', 'FEITIAN_INSECURE', 'no authentication and no encryption, for incoming and outgoing calls', flag),
  nuwaId: setting('--nuwa-id <name>', 'FEITIAN_NUWA_ID', 'for a Nuwa server: its name in the group', name.optional()),
  nuwaMembers: setting(
    '--nuwa-members <name=tcp://host:port,…>',
    'FEITIAN_NUWA_MEMBERS',
    'for a Nuwa server: the initial members of its group; leave it out for a server that joins an existing group',
    members,
  ),
  nuwaLeaseReads: setting(
    '--nuwa-lease-reads <on|off>',
    'FEITIAN_NUWA_LEASE_READS',
    'answer reads under a leader lease; must be the same on all servers of the group',
    z.enum(['on', 'off']).default('off'),
  ),
  zookeeper: setting(
    '--zookeeper <host:port>',
    'FEITIAN_ZOOKEEPER',
    'address to listen on for ZooKeeper clients; port 0 picks a free port',
    hostAndPort.optional(),
  ),
  proxy: setting(
    '--proxy <unix:///path>',
    'FEITIAN_PROXY',
    "socket of this host's call proxy: the proxy listens on it, other roles connect to it",
    z
      .string()
      .regex(/^unix:\/\/\/./, 'must be unix:///path')
      .optional(),
  ),
  secure: setting('--secure', 'FEITIAN_SECURE', 'the cluster is secure: users reach Temporal only through the gate', flag),
  caFile: setting(
    '--ca-file <file>',
    'FEITIAN_CA_FILE',
    'authorities that routers, databases and programs trust, as PEM; everybody must be able to read it',
    path.optional(),
  ),
  clientCertificate: setting(
    '--client-certificate <file>',
    'FEITIAN_CLIENT_CERTIFICATE',
    "for tubo: certificate, roots and key with which containers connect, in place of the host's",
    path.optional(),
  ),
  rdsCertificate: setting(
    '--rds-certificate <file>',
    'FEITIAN_RDS_CERTIFICATE',
    "for tubo, with --secure: certificate of this node's databases, as PEM",
    path.optional(),
  ),
  rdsKey: setting('--rds-key <file>', 'FEITIAN_RDS_KEY', 'key of that certificate', path.optional()),
  requireSubmitter: setting(
    '--require-submitter',
    'FEITIAN_REQUIRE_SUBMITTER',
    'for a worker: jobs must name their submitter, and may only use inputs and outputs that this user may access (programs are not sandboxed)',
    flag,
  ),
  sharedDirectories: {
    ...setting(
      '--shared-directory <directory>',
      'FEITIAN_SHARED_DIRECTORIES',
      'for a worker, Tubo and SQL: directory that all nodes see, and whose files jobs and queries may use',
      list,
    ),
    repeats: true,
  },
  cpu: setting(
    '--cpu <number>',
    'FEITIAN_CPU',
    'number of CPUs that the node offers for containers',
    z.coerce.number().positive().default(availableParallelism()),
  ),
  memory: setting(
    '--memory <MiB>',
    'FEITIAN_MEMORY_MIB',
    'MiB of memory that the node offers for containers',
    z.coerce
      .number()
      .int()
      .positive()
      .default(Math.floor(totalmem() / 2 / 1_048_576)),
  ),
  virtual: setting(
    '--virtual <name=number,…>',
    'FEITIAN_VIRTUAL',
    'other resources that the node offers for containers, such as gpu=2',
    amounts,
  ),
  labels: setting('--label <name=value,…>', 'FEITIAN_LABELS', 'facts about the node that tasks can ask for, such as disk=ssd', pairs),
  compute: setting('--compute', 'FEITIAN_COMPUTE', 'the node runs only jobs, and may vanish at any time without an alert', flag),
  sandbox: setting(
    '--sandbox',
    'FEITIAN_SANDBOX',
    'for Tubo as root: run programs in a sandbox, as separate users, and end those that use more than their grant',
    flag,
  ),
} as const satisfies Readonly<Record<string, Setting>>;

/** The settings of a role's endpoint: the address at which it serves clients outside the cluster, such as S3 clients. */
export function endpointSettings({ flag, name, clients, tls }: Endpoint) {
  const variable = `FEITIAN_${flag.toUpperCase()}`;
  const file = (kind: string, what: string) => ({
    flag: `--${flag}-${kind} <file>`,
    variable: `${variable}_${kind.toUpperCase()}`,
    about: `for ${name}: ${what}`,
    schema: path.optional(),
  });
  return {
    listen: {
      flag: `--${flag} <host:port>`,
      variable,
      about: `for ${name}: address to listen on for ${clients}; port 0 picks a free port`,
      schema: hostAndPort.default('127.0.0.1:0'),
    },
    ...(tls
      ? { certificate: file('certificate', 'certificate for TLS, with its chain, as PEM'), key: file('key', 'key of that certificate') }
      : {}),
  };
}

/** A setting's variable as the manual writes it: that of a flag without a value is set to `on`. */
export const variableUsageOf = ({ flag, variable }: Setting): string => (flag.includes('<') ? variable : `${variable}=on`);

/** All flags and variables of `feitian run`. */
export const ALL_SETTINGS: readonly Setting[] = [
  ...Object.values(COMMON_SETTINGS),
  ...[...ROLES.values()].flatMap(({ endpoint, settings = {} }) => [
    ...(endpoint ? Object.values(endpointSettings(endpoint)) : []),
    ...Object.values(settings),
  ]),
];

/** Roles whose endpoint for external clients is displayed to users and recorded in `cluster.json`. */
export const SHOWN_ENDPOINTS = [...ROLES.values()].flatMap(({ name, endpoint }) =>
  endpoint?.advertised ? [{ name, endpoint, advertised: endpoint.advertised }] : [],
);
