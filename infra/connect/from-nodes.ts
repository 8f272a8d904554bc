import type { ClusterInfo } from '../directory/cluster-file.ts';

const onLoopback = (address: string): string => address.replace(/[^/]+(?=:\d+$)/, '127.0.0.1');

/** The addresses to store for programs on the nodes. In a cluster of hosts, these are of each node's own router and balancer. */
export function seenFromNodes(cluster: ClusterInfo): ClusterInfo {
  const { hosts, router, oss, ots } = cluster;
  if (!hosts) return cluster;
  return {
    ...cluster,
    router: router && { ...router, http: onLoopback(router.http) },
    oss: oss && { ...oss, endpoint: onLoopback(oss.endpoint) },
    ots: ots && { ...ots, endpoint: onLoopback(ots.endpoint) },
  };
}
