import { isFull } from '../../services/base/disk-reserve.ts';
import { messageOf, tryOr } from '../../services/base/errors.ts';
import { diskFinding } from '../../services/hosts/core/disk-finding.ts';
import { outageReport } from '../../services/hosts/core/report.ts';
import type { ClusterReport, Finding } from '../../services/hosts/status-contract.ts';
import type { HeldIdentity } from '../../services/zhongkui/client.ts';
import { commandIdentity } from '../connect/identity.ts';
import { withDirectRpc } from '../connect/nuwa-servers.ts';
import { type ClusterInfo, readClusterInfo } from '../directory/cluster-file.ts';
import { type Host, readHost } from '../directory/host-file.ts';
import { measureHostDisk } from '../hosts/disk/ballast.ts';

/** A cluster of hosts, as a command finds it on one of them or after `feitian login`. */
export interface HostsCluster {
  /** Absent on a host that has never reached Nuwa. */
  info: ClusterInfo | undefined;
  host: Host | undefined;
  /** The control hosts, this one first. */
  addresses: string[];
}

/** Undefined for any other kind of cluster. */
export async function findHostsCluster(dir: string): Promise<HostsCluster | undefined> {
  const [info, host] = [await readClusterInfo(dir).catch(() => undefined), tryOr(() => readHost(dir), undefined)];
  const isOwn = (address: string): number => Number(address === host?.member.address);
  const addresses = host?.control.map(({ address }) => address) ?? info?.hosts;
  return addresses && { info, host, addresses: addresses.toSorted((a, b) => isOwn(b) - isOwn(a)) };
}

/** On a host without the administrator's key, a command uses that of the node. */
export async function hostsIdentity({ info, host }: HostsCluster): Promise<HeldIdentity | undefined> {
  const identity = await commandIdentity(info);
  if (identity || !host) return identity;
  const { securityOf } = await import('../hosts/keys/host-keys.ts');
  return await commandIdentity({ admin: { keyFile: securityOf(host, 'node').identityFile }, tls: host.layout.machine });
}

/** If no control host answers, the report says so. Errors: Unauthenticated, PermissionDenied. */
export async function readClusterReport(cluster: HostsCluster): Promise<ClusterReport> {
  const { askReport, isKeyRefused } = await import('../hosts/status/ask-report.ts');
  const identity = await hostsIdentity(cluster);
  const fullDisk = await ownFullDisk(cluster);
  try {
    const report = await withDirectRpc(identity, (kuafu) => askReport(kuafu, cluster.addresses));
    const isReported = report.problems.some(({ problem }) => problem === fullDisk?.problem);
    return fullDisk && !isReported ? { ...report, problems: [fullDisk, ...report.problems] } : report;
  } catch (error) {
    if (isKeyRefused(error)) throw error;
    const outage = outageReport(
      cluster.host?.control ?? cluster.addresses.map((address) => ({ name: address, address })),
      messageOf(error),
    );
    return fullDisk ? { ...outage, problems: [fullDisk] } : outage;
  }
}

/** An agent can't start on a full disk, so the command measures the disk of its host itself. */
async function ownFullDisk({ host }: HostsCluster): Promise<Finding | undefined> {
  if (!host) return undefined;
  const disk = await measureHostDisk(host.layout.dir);
  return isFull(disk) ? diskFinding(host.member.name, disk) : undefined;
}
