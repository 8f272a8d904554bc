import { FEITIAN_PATHS, GUESTS_PATH } from '../contract.ts';
import { isUnder } from '../core/tree/path.ts';

/**
 * Whether a path of Nuwa's tree has data of Feitian's own services: addresses of services, nodes, and revocations. ZooKeeper clients have no Feitian
 * keys, and anybody who could write there could impersonate a master. So they can neither read nor write these paths: they get `NoAuth`, whatever the
 * ACLs say, and no watch reports them. Only the top-level names are visible in the listing of the root.
 *
 * Below GUESTS_PATH are the subtrees of ZooKeeper clients that Feitian itself runs. ACLs protect those.
 */
export function isInternalPath(path: string): boolean {
  return FEITIAN_PATHS.some((root) => isUnder(path, root, true)) && !path.startsWith(`${GUESTS_PATH}/`);
}
