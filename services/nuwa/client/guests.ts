import { unless } from '../../base/errors.ts';
import { type Acl, GUESTS_PATH, type NuwaClient, PERMISSIONS } from '../contract.ts';
import { digestOf } from '../digest.ts';

const NOBODY: Acl = [{ permissions: 0, scheme: 'world', id: 'anyone' }];

/**
 * Makes the node of a ZooKeeper client that Feitian runs. Only a client with this login (`user:password`) can use it, and no ZooKeeper client can
 * make or delete such a node. The guest must set ACLs on the nodes that it creates below.
 */
export async function admitGuest(nuwa: NuwaClient, name: string, login: string): Promise<void> {
  const ensure = (path: string, acl: Acl) => nuwa.create(path, new Uint8Array(), { parents: true, acl }).catch(unless('NodeExists'));
  await ensure(GUESTS_PATH, NOBODY);
  await ensure(`${GUESTS_PATH}/${name}`, [{ permissions: PERMISSIONS.all, scheme: 'digest', id: digestOf(Buffer.from(login)) }]);
}
