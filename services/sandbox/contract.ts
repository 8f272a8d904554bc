export interface IdRange {
  first: number;
  count: number;
}

/** A sandbox user as its programs see it. Its group has the same name and id. */
export interface Account {
  name: string;
  uid: number;
  home: string;
}

export const accountVariables = ({ name, home }: Account): Record<string, string> => ({ HOME: home, USER: name, LOGNAME: name });

/** The command prefix with which root starts a program as a sandbox user. */
export const dropPrivileges = (uid: number, groups: readonly number[] = []): string[] => [
  ...['setpriv', `--reuid=${uid}`, `--regid=${uid}`, groups.length > 0 ? `--groups=${groups.join(',')}` : '--clear-groups'],
  ...['--no-new-privs', '--inh-caps=-all', '--'],
];

export const SHARED_MEMORY = '/dev/shm';

/** The user of a sandboxed service. Its group has the same id. */
export interface SandboxUser {
  uid: number;
  /** Set if the host allows mount namespaces. */
  mounts?: {
    /** Has the files that replace /etc/passwd and /etc/group. */
    accountsDirectory: string;
    /** False if a private /tmp would hide the service's files or Feitian's. */
    hasOwnTmp: boolean;
  };
}

/** The variable for the host of a pipeline: the `SandboxUser` of its workers and their directory `tmp`, as JSON. */
export const SANDBOX_USER = 'FEITIAN_SANDBOX_USER';
/** The variable with a group id whose connections the firewall treats like those of sandboxed programs. */
export const FIREWALL_GROUP = 'FEITIAN_FIREWALL_GROUP';
/** The variable with the gate's `TemporalConfig`, as JSON, for the workers of pipelines. */
export const PIPELINE_GATE = 'FEITIAN_PIPELINE_GATE';

/** The ports of Patroni's API. It answers GET requests without a password, so the firewall closes them. */
export const PATRONI_PORTS: IdRange = { first: 23_700, count: 300 };

/**
 * The ports of the instances of services. They are below the ephemeral range (from 32768 on Linux, 49152 elsewhere), where an outgoing connection
 * could take a port between the check and the instance's start. Feitian's own processes use the ports above those of Patroni.
 */
export const SERVICE_PORTS: IdRange = { first: 20_000, count: PATRONI_PORTS.first - 20_000 };

/** The value of `--closed-addresses` that turns the firewall off. */
export const NO_FIREWALL = 'none';

/**
 * The link-local networks, and the addresses outside them at which clouds have their metadata services. Such a service gives any program on a host
 * that host's start script and cloud credentials.
 */
export const METADATA_NETWORKS: readonly string[] = [
  '169.254.0.0/16',
  'fe80::/10',
  '100.100.100.200', // Alibaba Cloud
  'fd00:100::100:200', // Alibaba Cloud
  'fd00:ec2::254', // AWS
  'fd00:ec2::23', // AWS, for EKS
  '168.63.129.16', // Azure
  'fd20:ce::254', // Google Cloud
  'fd00:a9fe:a9fe::1', // Linode
  '192.0.0.192', // Oracle Cloud
  'fd00:c1::a9fe:a9fe', // Oracle Cloud
  'fd00:42::42', // Scaleway
];

/** The packet mark of connections that the kernel forwards for a router. It avoids the bits of Kubernetes, its network plugins and Tailscale. */
export const BYPASS_MARK = 0x66;

/** Opens a TCP connection. */
export type Dial<Socket> = (host: string, port: number, timeoutMs: number) => Promise<Socket>;
