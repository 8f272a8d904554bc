/** The membership of a cluster that `feitian init` made, as it is stored in Nuwa, and the ports of its hosts. */
import { z } from 'zod';

/** One `Member` for each host, by its name. */
export const MEMBERS_PATH = '/dayu/hosts/members';
/** The same for each host that was removed. Its name is never used again. */
export const REMOVED_PATH = '/dayu/hosts/removed';
/** One ephemeral node for each running agent, by the name of its host. */
export const ALIVE_PATH = '/dayu/hosts/alive';
/** The list of `ControlHost`s. */
export const CONTROL_PATH = '/dayu/hosts/control';
/** Only a caller that may revoke any token may change these. */
export const MEMBERSHIP_PATHS = [MEMBERS_PATH, REMOVED_PATH, CONTROL_PATH] as const;

export const hostNameSchema = z
  .string()
  .regex(/^[a-z0-9]([a-z0-9-]{0,38}[a-z0-9])?$/, 'must be at most 40 lower-case letters, digits and dashes');

export const memberSchema = z.object({
  /** Also the id of the host's node. */
  name: hostNameSchema,
  /** Identifies the host's data directory. A host that joins again with an empty one has another id. */
  id: z.string(),
  /** An IPv4 address. */
  address: z.string(),
  rack: z.string(),
  joinedAtMs: z.number(),
  /** The host's node is empty. The host is removed once it has no control roles. */
  isLeaving: z.boolean().optional(),
  /** The host only computes. It is listed apart from the others: see compute-contract.ts. */
  isCompute: z.boolean().optional(),
});
export type Member = z.infer<typeof memberSchema>;

export const controlHostSchema = z.object({
  name: hostNameSchema,
  address: z.string(),
  /** The name of its Nuwa server. Never used twice, because a server that lost its files must not vote under its old name. */
  nuwaId: z.string(),
});
export type ControlHost = z.infer<typeof controlHostSchema>;

/** What a joining host says about itself. */
export const applicantSchema = z.object({
  id: z.string().max(64),
  name: hostNameSchema,
  /** If false, the cluster adds a number to a name that is taken. */
  isNameFixed: z.boolean(),
  address: z.ipv4(),
  rack: hostNameSchema.optional(),
  /** The dead host whose place it takes. */
  replaces: hostNameSchema.optional(),
  version: z.string().max(64),
  clockMs: z.number(),
});
export type Applicant = z.infer<typeof applicantSchema>;

export const admissionSchema = z.object({ cluster: z.string(), member: memberSchema, control: z.array(controlHostSchema) });
export type Admission = z.infer<typeof admissionSchema>;

/** The fixed ports of every host. The roles' other RPC servers and their metrics take free `ROLE_PORTS`, which Nuwa knows. */
export const PORTS = {
  gate: 7233,
  gateUi: 8233,
  router: 8000,
  ots: 8001,
  oss: 9000,
  odps: 5433,
  agent: 7400,
  nuwa: 7401,

  zookeeper: 7410,
  postgres: 7411,
  patroni: 7412,
  shennong: 7413,
  prometheus: 7414,
  alertmanager: 7415,
  alertmanagerPeers: 7416,
  grafana: 7417,
  /** On 127.0.0.1: the balancer's ways to the primary of Postgres and to a healthy Temporal server. */
  postgresBalanced: 7418,
  temporalBalanced: 7419,
  temporalUi: 7420,
  temporalMetrics: 7421,
  /** The frontend. The other services of the server have the ports after it. */
  temporal: 7422,
} as const;

/** The firewall opens these ports to the cluster's hosts only, and closes them to sandboxed programs. */
export const INTERNAL_PORTS = { first: 7410, count: 30 } as const;

/** A control host's roles take about 25, and the keeper of each database or guest two. Teams can't choose these ports for their services. */
export const ROLE_PORTS = { first: 24_000, count: 1_000 } as const;
