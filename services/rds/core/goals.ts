/** The conditions of a database that workflows wait for. `resting`: stopped on purpose. `isRouted`: the routers send clients to the instance. */
import type { Database } from '../contract.ts';
import type { DatabaseInstance } from '../keeper-contract.ts';

export type Goal =
  /** A primary has applied the record, and the other `nodes` replicate from it. If set, `on` is the node that must be the primary. */
  | { kind: 'ready'; nodes: readonly string[]; on?: string }
  | { kind: 'synchronous'; node: string }
  | { kind: 'resting'; nodes: readonly string[] }
  /** The upgrade on this node has ended, successfully or not. */
  | { kind: 'upgraded'; node: string };

/** Why a goal is not reached. Data work is work whose duration scales with the data. `isProblem`: a step has failed and is being retried. */
export interface WaitReason {
  why: string;
  isDataWork?: boolean;
  isProblem?: boolean;
}

/** A standby with more replay lag would delay a switchover, and serve stale reads. */
export const LAG_BYTES_MAX = 64 * 1_048_576;

/** Undefined if no instance is the primary, and also during the brief period in which two claim to be. */
export function primaryOf(instances: readonly DatabaseInstance[]): DatabaseInstance | undefined {
  const primaries = instances.filter(({ state }) => state === 'primary');
  return primaries.length === 1 ? primaries[0] : undefined;
}

/** Why the goal is not reached yet; undefined if it is. */
export function waitReasonFor(goal: Goal, database: Database, instances: readonly DatabaseInstance[]): WaitReason | undefined {
  const primary = primaryOf(instances);
  const on = (node: string): DatabaseInstance | undefined => instances.find((each) => each.node === node);
  switch (goal.kind) {
    case 'resting': {
      const node = goal.nodes.find((each) => on(each)?.state !== 'resting');
      return node === undefined ? undefined : { why: `${node} has not stopped` };
    }
    case 'upgraded': {
      const state = on(goal.node)?.state;
      return state === 'upgraded' || state === 'notUpgraded' ? undefined : instanceWaitReason(goal.node, on(goal.node));
    }
    case 'synchronous': {
      const outdated = [primary, on(goal.node)].find((each) => each && each.revision < database.revision && each.problem === undefined);
      if (outdated) return { why: `${outdated.node} has not applied the change` };
      return primary?.standbys?.some(({ node, isSynchronous }) => node === goal.node && isSynchronous)
        ? undefined
        : { why: `${goal.node} is not the synchronous standby` };
    }
    case 'ready': {
      const troubled = [...goal.nodes.map(on), primary].find((each) => each?.problem !== undefined);
      if (troubled) return instanceWaitReason(troubled.node, troubled);
      if (!primary) return withoutPrimary(database, instances);
      if (goal.on !== undefined && primary.node !== goal.on) return { why: `the primary is on ${primary.node}, not on ${goal.on}` };
      if (primary.revision < database.revision || !primary.isRouted) return { why: `${primary.node} has not applied the change` };
      const standbys = goal.nodes.filter((node) => node !== primary.node);
      const behind = standbys.map((node) => waitingForStandby(node, on(node), primary, database)).find((each) => each !== undefined);
      if (behind) return behind;
      return standbys.length === 0 || primary.standbys!.some(({ isSynchronous }) => isSynchronous)
        ? undefined
        : { why: 'no standby is synchronous' };
    }
  }
}

function withoutPrimary({ nodes, state }: Database, instances: readonly DatabaseInstance[]): WaitReason {
  const rebuilding = instances.find((each) => each.state === 'upgrading');
  if (rebuilding) return instanceWaitReason(rebuilding.node, rebuilding);
  const first = instances.find(({ node }) => node === nodes[0]);
  return nodes.length === 1 || state === 'creating' ? instanceWaitReason(nodes[0]!, first) : { why: 'there is no primary' };
}

function waitingForStandby(
  node: string,
  instance: DatabaseInstance | undefined,
  primary: DatabaseInstance,
  { revision }: Database,
): WaitReason | undefined {
  if (instance?.state !== 'standby') return instanceWaitReason(node, instance);
  const standby = primary.standbys?.find((each) => each.node === node);
  if (!standby || instance.revision < revision) return { why: `${node} does not follow the primary` };
  return standby.lagBytes > LAG_BYTES_MAX ? { why: `${node} is catching up`, isDataWork: true } : undefined;
}

function instanceWaitReason(node: string, instance: DatabaseInstance | undefined): WaitReason {
  if (!instance) return { why: `${node} does not answer` };
  if (instance.problem !== undefined) return { why: `${node}: ${instance.problem}`, isProblem: true };
  return { why: `${node} is ${instance.state}`, isDataWork: instance.state === 'copying' || instance.state === 'upgrading' };
}
