import type { NuwaNode } from '../contract.ts';
import type { NuwaRpc } from './rpc.ts';

/**
 * Lists a whole directory of Nuwa's tree, page by page. The result may include changes made between two pages. `revision` (the tree's change counter)
 * is that of the first page, so a watch from there misses nothing. `readTo` is the revision of the last page.
 */
export async function listAllChildren(
  rpc: NuwaRpc,
  path: string,
  signal?: AbortSignal,
  stale?: boolean,
): Promise<{ children: NuwaNode[]; revision: number; readTo: number }> {
  const first = await rpc.list({ path, stale }, { signal });
  const { children, revision } = first;
  let readTo = revision;
  for (let { next } = first; next !== undefined; ) {
    const page = await rpc.list({ path, after: next, stale }, { signal });
    for (const child of page.children) children.push(child);
    readTo = page.revision;
    next = page.next;
  }
  return { children, revision, readTo };
}
