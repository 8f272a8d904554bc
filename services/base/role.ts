import type { RolloutPort } from '../dayu/contract.ts';
import type { WorkflowPort } from '../fuxi/contract.ts';
import type { Guard } from '../kuafu/guard-contract.ts';
import type { QueryPort } from '../odps/query-contract.ts';
import type { OtsWorkPort } from '../ots/work-contract.ts';
import type { WorkflowCounter } from '../shennong/contract.ts';
import type { JobRunsPort } from '../shennong/jobs-contract.ts';
import type { ProcessIdentity, SecurityConfig } from '../zhongkui/contract.ts';

/**
 * A role is a task that a process can be started for: `feitian run <role> [<role>…]`. The local cluster, the compose file and a real deployment differ only in which roles run where.
 */
export interface RoleConfig {
  /** Name of the cluster, as in `pangu://<cluster>/…` and `nuwa://<cluster>/…`. */
  cluster: string;
  /** The node of this role. Only for roles that belong to a node (chunk server, Tubo). */
  node?: {
    id: string;
    rack: string;
    /** Nodes on the same machine fail together. @default each node has its own machine */
    machine?: string;
  };
  /** Directory for the role's data and temporary files. The role creates it if it is missing. */
  dataDir: string;
  /** Directories for the chunks of a chunk server, one per disk. @default those of the previous start, or else `dataDir` */
  disks?: string[];
  /** Address for Kuafu calls, `tcp://host:port`; port 0 chooses a free one. */
  listen: string;
  /** Kuafu addresses of the Nuwa servers, `tcp://host:port`. */
  nuwa: string[];
  /** Settings of a Nuwa server. @default a separate group with a single server */
  nuwaServer?: {
    /** The name of this server in the group, such as `nuwa-1`. */
    id: string;
    /**
     * The first members of the group, including this one. Once the server has a log, the members in the log are used instead. Empty: the server waits until
     * an existing group adds it.
     */
    members: { id: string; address: string }[];
    /** Address for the ZooKeeper protocol, `host:port`; port 0 chooses a free one. */
    zookeeper?: string;
    /**
     * Lease reads save a round trip per read, but require that all clocks run at nearly the same rate. Set it on all servers of the group or on none.
     * @default false
     */
    leaseReads?: boolean;
  };
  /** Address of this machine's proxy, `unix:///path`. The role kuafu-proxy listens there, and all others send their calls through it. @default no proxy */
  proxy?: string;
  /** Postgres URL. Set for roles that have tables. */
  databaseUrl?: string;
  temporal?: TemporalConfig;
  /** Connects to Temporal, once for the role, until it has stopped. */
  workflows?: () => Promise<WorkflowPort & RolloutPort & QueryPort & OtsWorkPort & WorkflowCounter & JobRunsPort>;
  /** Decides which calls this role accepts. @default all */
  guard?: Guard;
  /** The identity for this role's own calls. @default none */
  identity?: ProcessIdentity;
  /** The configuration from which `guard` and `identity` are created. Absent if the process was started without security. */
  security?: SecurityConfig;
  /** Address of this process's metrics endpoint, `host:port`; port 0 chooses a free one. It is served by the code that starts the roles, not by the role. */
  metrics?: string;
  /** Where clients outside of the cluster reach the role. */
  endpoint?: {
    /** `host:port`; port 0 chooses a free one. @default 127.0.0.1:0 */
    listen?: string;
    /** PEM files. @default no TLS */
    tls?: { certificateFile: string; keyFile: string };
  };
  /** The values of the role's own settings, which its `role.ts` declares. */
  settings?: Readonly<Record<string, unknown>>;
  /**
   * Called by a role that can start while another process still has its port, when it only waits for that process to stop. Without this, such a start
   * fails.
   */
  onPortTaken?: () => void;
  /** File with the token that HTTP clients must send, for `/metrics` and for Shennong's `/sd`, `/alerts` and `/events`. @default no token is required */
  httpTokenFile?: string;
  /** Whether jobs must be signed by their submitter, and may only use files that the submitter may access. @default false */
  requireSubmitter?: boolean;
  /** Directories that all nodes see, and whose files jobs may use. Only for the worker and Tubo. @default none */
  sharedDirectories?: string[];
  /** The resources that Tubo offers for containers. `virtual`: others by name, such as GPUs. */
  resources?: { cpu: number; memoryMiB: number; virtual?: Record<string, number> };
  /** Programs run as users of their own, within the limits of their grant. Only for Tubo. @default false */
  fence?: boolean;
  /** When the cluster was restored from a backup, if it was. Only for Dayu's master, which starts nothing by itself that ran before. */
  restoredAtMs?: number;
  /** Facts about the node that tasks can ask for, such as `disk: ssd`. */
  labels?: Record<string, string>;
}

export interface TemporalConfig {
  address: string;
  namespace: string;
  apiKey?: string;
  /** `true`, or paths of PEM files. */
  tls?: boolean | { certFile?: string; keyFile?: string; caFile?: string; serverName?: string };
}

export interface RunningRole {
  /** Address for Kuafu calls, if the role accepts any. */
  address?: string;
  /** Resolves with a reason if this role can no longer work and its process should end. Absent if that can't happen. */
  over?: Promise<string>;
  /** Finishes running work, unregisters and closes. Safe to call twice. */
  stop(): Promise<void>;
  /** For a role that leaves processes running when it stops: stops the role and those processes. Safe to call twice. */
  end?(): Promise<void>;
}

export type StartRole = (config: RoleConfig) => Promise<RunningRole>;
