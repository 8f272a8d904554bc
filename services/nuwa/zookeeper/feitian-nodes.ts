import { FEITIAN_PATHS, GUESTS_PATH } from '../contract.ts';
import { isUnder } from '../core/tree/path.ts';

/**
 * Whether a path has data of Feitian's own services: addresses of services, nodes, and revocations. ZooKeeper clients have no Feitian keys, and
 * anybody who could write there could impersonate a master. So ZooKeeper clients can neither read nor write these nodes: they get `NoAuth`,
 * whatever the ACLs say, and no watch reports them. Only the names of the top-level nodes are visible in the listing of the root.
 *
 * The nodes below GUESTS_PATH are not Feitian's own. ACLs protect them.
 */
export function isInternalPath(path: string): boolean {
  return FEITIAN_PATHS.some((own) => isUnder(path, own, true)) && !path.startsWith(`${GUESTS_PATH}/`);
}
