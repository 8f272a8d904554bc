import { type Acl, type AclEntry, PERMISSIONS } from '../../contract.ts';
import type { TreeNode } from './node.ts';
import type { TreeState } from './state.ts';

/**
 * Access control lists as in ZooKeeper. Each entry gives permissions to everybody (`world:anyone`) or to clients that know a name and password
 * (`digest`). Reading and setting a node needs permission on the node, creating and deleting it on its parent, and changing its ACL needs `admin`
 * on the node. Only ZooKeeper clients are checked against ACLs. Nuwa's own clients are authorized by Zhongkui and may then change everything.
 *
 * Many nodes have equal ACLs, so equal ones share one object.
 */
export const ACL_ENTRIES_MAX = 128;
const ACL_ID_BYTES_MAX = 255;

/** Whether the node's ACL gives this permission to one of the `scheme:id` identities; undefined skips the check. `rare`: its optional fields. */
export function nodeAllows(node: TreeNode, permission: number, identities: readonly string[] | undefined): boolean {
  if (identities === undefined || node.rare?.acl === undefined) return true;
  return aclGrants(node.acl, permission, identities);
}

export function aclGrants(acl: Acl, permission: number, identities: readonly string[]): boolean {
  return acl.some((entry) => (entry.permissions & permission) !== 0 && isFor(entry, identities));
}

function isFor({ scheme, id }: AclEntry, identities: readonly string[]): boolean {
  return scheme === 'world' || identities.includes(`${scheme}:${id}`);
}

export function aclProblem(acl: Acl): string | undefined {
  if (acl.length === 0) return 'an ACL must have at least one entry';
  if (acl.length > ACL_ENTRIES_MAX) return `an ACL can have at most ${ACL_ENTRIES_MAX} entries`;
  for (const { permissions, scheme, id } of acl) {
    if (!Number.isInteger(permissions) || permissions < 0 || permissions > PERMISSIONS.all)
      return `${permissions} is not a valid set of permissions`;
    if (scheme !== 'world' && scheme !== 'digest') return `${scheme} is not a valid scheme`;
    if (scheme === 'world' && id !== 'anyone') return `world:${id} is invalid; use world:anyone`;
    if (scheme === 'digest' && (id.length > ACL_ID_BYTES_MAX || !/^[^:]+:[^:]+$/.test(id))) return 'the id of a digest must be user:hash';
  }
  return undefined;
}

/** Returns an ACL as nodes store it: without repeated entries, the same object for equal ACLs, and undefined for the default, open ACL. */
export function internAcl(state: TreeState, acl: Acl): Acl | undefined {
  const entries = new Map(acl.map(({ permissions, scheme, id }) => [`${permissions} ${scheme}:${id}`, { permissions, scheme, id }]));
  const text = [...entries.keys()].join(',');
  if (text === OPEN_TEXT) return undefined;
  const known = state.acls.get(text);
  if (known) return known;
  // This cache only saves memory. Clearing it means that some equal ACLs no longer share an object.
  if (state.acls.size >= INTERNED_MAX) state.acls.clear();
  const interned = [...entries.values()];
  state.acls.set(text, interned);
  return interned;
}

const OPEN_TEXT = `${PERMISSIONS.all} world:anyone`;
const INTERNED_MAX = 4_096;
