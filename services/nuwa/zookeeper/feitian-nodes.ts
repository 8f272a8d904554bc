import { FEITIAN_PATHS, GUESTS_PATH } from '../contract.ts';
import { isUnder } from '../core/tree/path.ts';

/**
 * Whether a path of Nuwa's tree has data of Feitian's own services: service addresses, cluster nodes, and revocations. ZooKeeper clients have no
 * Feitian keys, and a writer there could impersonate a master. So they get `NoAuth` for reads and writes, whatever the ACLs say, and no watch reports
 * these paths; only their top-level names appear in the root's listing. The exception is GUESTS_PATH, which holds the ACL-protected subtrees of the
 * ZooKeeper clients that Feitian itself runs.
 */
export function isInternalPath(path: string): boolean {
  return FEITIAN_PATHS.some((root) => isUnder(path, root, true)) && !path.startsWith(`${GUESTS_PATH}/`);
}
