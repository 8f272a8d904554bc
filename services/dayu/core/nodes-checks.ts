/** Checks whether nodes can be added to the cluster (expand) or removed from it (shrink) in its present state. */
import type { Problem } from '../contract.ts';
import type { Expand, Shrink } from '../nodes-contract.ts';

/** The nodes of the cluster and their chunk servers. */
export interface ClusterState {
  /** All nodes of the cluster, whether they are up or down. */
  members: readonly { id: string; rack: string }[];
  /** Chunk servers that are up or hold replicas. */
  servers: readonly { node: string; up: boolean; draining: boolean }[];
  /** The highest number of replicas that any file needs. */
  replicasMax: number;
  /** The path of such a file. */
  replicasMaxPath?: string | undefined;
  /** RDS databases. Their files exist only on their nodes, so those cannot leave. */
  databases?: readonly { name: string; nodes: readonly string[] }[];
  /** ECS guests (VMs and containers). Removing their node would stop their keeper processes and shut them down. */
  machines?: readonly { name: string; node?: string | undefined }[];
}

export function expandProblems({ nodes }: Expand, { members, servers }: ClusterState): Problem[] {
  return nodes.flatMap(({ id }, i) => {
    const path = `nodes[${i}].id`;
    const member = members.find((each) => each.id === id);
    if (member) return [{ path, message: `${id} already belongs to the cluster, in ${member.rack}` }];
    if (servers.some(({ node }) => node === id)) return [{ path, message: `${id} already has data of this cluster` }];
    return [];
  });
}

/** `holder`: workflow id of another running shrink. */
export function shrinkProblems({ nodes }: Shrink, clusterState: ClusterState, holder?: string): Problem[] {
  const { members, servers, replicasMax, replicasMaxPath } = clusterState;
  const exampleText = replicasMaxPath === undefined ? '' : `, such as ${replicasMaxPath}`;
  const problems: Problem[] = [];
  nodes.forEach((id, i) => {
    if (members.some((member) => member.id === id)) return;
    const known = members.map((member) => member.id).join(', ') || 'none';
    problems.push({ path: `nodes[${i}]`, message: `${id} is not a node of this cluster; its nodes are ${known}` });
  });
  nodes.forEach((id, i) => {
    for (const { name } of (clusterState.databases ?? []).filter((database) => database.nodes.includes(id)))
      problems.push({
        path: `nodes[${i}]`,
        message: `${id} has an instance of the database ${name}; move it first: feitian rds set ${name} --leave ${id}`,
      });
    for (const { name } of (clusterState.machines ?? []).filter(({ node }) => node === id))
      problems.push({ path: `nodes[${i}]`, message: `${id} runs the guest ${name}; move it first: feitian ecs migrate ${name}` });
  });
  const left = servers.filter(({ node, up, draining }) => up && !draining && !nodes.includes(node)).length;
  if (left < 1) problems.push({ path: 'nodes', message: 'no node that is up would be left' });
  else if (left < replicasMax)
    problems.push({
      path: 'nodes',
      message: `${left} ${left === 1 ? 'node that is up' : 'nodes that are up'} would be left, but some files need ${replicasMax} replicas${exampleText}`,
    });
  if (holder !== undefined) problems.push({ path: '', message: `another shrink is running: ${holder}` });
  return problems;
}
