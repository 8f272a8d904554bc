import { hasCode } from '../../base/errors.ts';
import type { NodesSnapshot } from '../contract.ts';
import { listAllChildren } from './list.ts';
import type { NuwaRpc } from './rpc.ts';

/** Extent of a snapshot: only the node, also its children, or everything below it. */
export type Depth = 'node' | 'children' | 'all';

/** Number of directories to read in parallel. Enough to hide the network latency without overloading the server. */
const READS_MAX = 8;

/** Reads the node at `path` of Nuwa's tree, and those below it to `depth`. Takes several calls, between the revisions `revision` and `readTo`. */
export async function takeSnapshot(rpc: NuwaRpc, path: string, depth: Depth, signal: AbortSignal): Promise<NodesSnapshot> {
  const root = await rpc.get({ path }, { signal }).catch(emptyIfMissing);
  if (!root.node) return { nodes: [], revision: root.revision, readTo: root.revision };
  const nodes = [root.node];
  let readTo = root.revision;
  let level = depth === 'node' || root.node.childCount === 0 ? [] : [path];
  while (level.length > 0) {
    const next: string[] = [];
    for (let i = 0; i < level.length; i += READS_MAX) {
      const listings = await Promise.all(
        level.slice(i, i + READS_MAX).map((directory) => listAllChildren(rpc, directory, signal).catch(emptyIfMissing)),
      );
      for (const directory of listings) {
        readTo = Math.max(readTo, directory.readTo ?? directory.revision);
        for (const child of directory.children ?? []) {
          nodes.push(child);
          if (child.childCount > 0) next.push(child.path);
        }
      }
    }
    level = depth === 'all' ? next : [];
  }
  return { nodes, revision: root.revision, readTo };
}

/** Turns a `NoNode` error into an empty result at the revision that it reports. So a directory that was deleted meanwhile has no children. */
function emptyIfMissing(error: unknown): { revision: number; node?: undefined; children?: undefined; readTo?: undefined } {
  if (hasCode(error, 'NoNode') && typeof error.details.revision === 'number') return { revision: error.details.revision };
  throw error;
}
