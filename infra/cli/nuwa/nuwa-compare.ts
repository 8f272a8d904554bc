/**
 * Checks whether the servers of a running Nuwa group have the same tree. Each server is asked for its own state (`stale` reads), directory by
 * directory. A difference may only mean that one server lags behind, so it is checked again a few times before it is reported.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { hasCode, ignoreCodes } from '../../../services/base/errors.ts';
import type { NuwaNode } from '../../../services/nuwa/contract.ts';
import type { NuwaServerClient } from '../../connect/nuwa-group.ts';

/** The state of a path on one server; undefined when the node does not exist there. */
export type NodeState =
  | Pick<NuwaNode, 'value' | 'version' | 'createRevision' | 'modifyRevision' | 'ephemeralOwner' | 'creator'>
  | undefined;

export interface Comparison {
  /** Number of tree nodes, without the root. */
  nodes: number;
  /** Paths whose state differs between servers, with the state on each. */
  differences: { path: string; seen: NodeState[] }[];
  /** Paths that kept changing during the checks, and so could not be compared. */
  moving: string[];
}

/** Number of rechecks of a difference. By the last one, a healthy server has caught up with what another had at the first check. */
const RECHECKS = 4;
const RECHECK_DELAY_MS = 300;
const CALL_MS_MAX = 30_000;

export async function compareServers(servers: readonly NuwaServerClient[]): Promise<Comparison> {
  const suspects = new Set<string>();
  let nodes = 0;
  if (!sameAll(await Promise.all(servers.map((server) => readNode(server, '/'))))) suspects.add('/');
  for (const queue = ['/']; queue.length > 0; ) {
    const directory = queue.pop()!;
    const listings = await Promise.all(servers.map((server) => listingOf(server, directory)));
    const paths = new Set(listings.flatMap((listing) => [...listing.keys()]));
    for (const path of paths) {
      const all = listings.map((listing) => listing.get(path));
      if (!sameAll(all)) suspects.add(path);
      if (all.some((node) => node !== undefined && node.childCount > 0)) queue.push(path);
    }
    nodes += paths.size;
  }
  const found: Comparison = { nodes, differences: [], moving: [] };
  const samples = await recheck(servers, [...suspects].sort());
  for (const [path, history] of samples) {
    const verdict = judgeSamples(history);
    if (verdict === 'different') found.differences.push({ path, seen: history.at(-1)! });
    if (verdict === 'moving') found.moving.push(path);
  }
  return found;
}

async function listingOf(server: NuwaServerClient, path: string): Promise<Map<string, NuwaNode>> {
  const found = new Map<string, NuwaNode>();
  try {
    for (let after: string | undefined; ; ) {
      const page = await server.list({ path, stale: true, ...(after === undefined ? {} : { after }) }, { timeoutMs: CALL_MS_MAX });
      for (const child of page.children) found.set(child.path, child);
      if (page.next === undefined) return found;
      after = page.next;
    }
  } catch (error) {
    // The node was deleted. The listing of its parent shows whether the servers agree on that.
    if (!hasCode(error, 'NoNode')) throw error;
    return found;
  }
}

async function readNode(server: NuwaServerClient, path: string): Promise<NodeState> {
  return (await server.get({ path, stale: true }, { timeoutMs: CALL_MS_MAX }).catch(ignoreCodes('NoNode')))?.node;
}

/** Samples each path on all servers repeatedly, until the servers agree on it. @returns the samples of each path, in order */
async function recheck(servers: readonly NuwaServerClient[], paths: readonly string[]): Promise<Map<string, NodeState[][]>> {
  const samples = new Map(paths.map((path): [string, NodeState[][]] => [path, []]));
  for (let sample = 0; sample < RECHECKS; sample++) {
    const undecided = [...samples].filter(([, history]) => history.length === 0 || !sameAll(history.at(-1)!));
    if (undecided.length === 0) break;
    await delay(RECHECK_DELAY_MS);
    for (const [path, history] of undecided) history.push(await Promise.all(servers.map((server) => readNode(server, path))));
  }
  return samples;
}

/**
 * Reports `different` only with proof: two servers have different states for the same revision, or the states differ and none of them changed
 * during all checks. A server that only lags behind would have changed.
 */
export function judgeSamples(history: readonly NodeState[][]): 'same' | 'different' | 'moving' {
  const last = history.at(-1);
  if (!last || sameAll(last)) return 'same';
  if (history.some(contradict)) return 'different';
  const isStable = history.every((sample) => sample.every((seen, server) => same(seen, last[server])));
  return isStable ? 'different' : 'moving';
}

function contradict(sample: readonly NodeState[]): boolean {
  return sample.some((a, i) => sample.slice(i + 1).some((b) => a && b && a.modifyRevision === b.modifyRevision && !same(a, b)));
}

const sameAll = (sample: readonly NodeState[]): boolean => sample.every((seen) => same(seen, sample[0]));

function same(a: NodeState, b: NodeState): boolean {
  if (!a || !b) return a === b;
  return (
    a.modifyRevision === b.modifyRevision &&
    a.createRevision === b.createRevision &&
    a.version === b.version &&
    a.ephemeralOwner === b.ephemeralOwner &&
    a.creator === b.creator &&
    Buffer.compare(a.value, b.value) === 0
  );
}
