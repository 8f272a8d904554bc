import { type Acl, GUESTS_PATH, type NuwaClient, PERMISSIONS } from '../contract.ts';
import { zookeeperDigestId } from '../digest.ts';
import { ensureNode } from './ensure-node.ts';

const NOBODY: Acl = [{ permissions: 0, scheme: 'world', id: 'anyone' }];

/**
 * Creates the private subtree of a ZooKeeper client that Feitian itself runs (a "guest" here, unrelated to ECS). Only a client with this login
 * (`user:password`) can use the subtree's root, and no ZooKeeper client can create or delete it. The guest must set ACLs on the nodes below it.
 */
export async function createGuestSubtree(nuwa: NuwaClient, name: string, login: string): Promise<void> {
  await ensureNode(nuwa, GUESTS_PATH, { acl: NOBODY });
  await ensureNode(nuwa, `${GUESTS_PATH}/${name}`, {
    acl: [{ permissions: PERMISSIONS.all, scheme: 'digest', id: zookeeperDigestId(Buffer.from(login)) }],
  });
}
