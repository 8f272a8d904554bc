import { quantity } from '../../../base/units.ts';
import { PERMISSIONS, VALUE_BYTES_MAX } from '../../contract.ts';
import { aclProblem, internAcl, nodeAllows } from './acl.ts';
import type { Change, Delete, Done, Refused, RequestId, SetAcl, SetValue } from './command.ts';
import { applyCreate } from './create.ts';
import { removeNode, setRareProps, setValue, type TreeEdit } from './edit.ts';
import { rarePropsOf, statOf, type TreeNode } from './node.ts';
import { childPath, lastName, parentPath } from './path.ts';
import { refused, refuseMissing } from './refused.ts';
import { nodeAt, type Session } from './state.ts';
import { versionMismatch } from './version-condition.ts';

/** Applies one change to Nuwa's tree, alone or as a step of a transaction. `edit` holds the tree and collects events; `request` names the caller. */
export function applyChange(edit: TreeEdit, session: Session, request: RequestId, change: Change): Done | Refused {
  switch (change.kind) {
    case 'create':
      return applyCreate(edit, session, request, change);
    case 'set':
      return applySet(edit, request, change);
    case 'delete':
      return applyDelete(edit, request, change);
    case 'setAcl':
      return applySetAcl(edit, request, change);
  }
}

function applySet(edit: TreeEdit, request: RequestId, command: SetValue): Done | Refused {
  const { state } = edit;
  const { path, value, noValue } = command;
  if (value.length > VALUE_BYTES_MAX) return refused(state, 'ValueTooLarge', `${value.length} bytes, the limit is ${VALUE_BYTES_MAX}`);
  const node = nodeAt(state, path);
  if (!node) return refuseMissing(state, path);
  if (!nodeAllows(node, PERMISSIONS.write, request.identities)) return refused(state, 'NoAuth', `this caller cannot set ${path}`);
  const mismatch = versionMismatch(node, path, command);
  if (mismatch) return refused(state, 'BadVersion', mismatch);

  setValue(edit, node, path, value, noValue);
  return { kind: 'done', revision: state.revision, version: node.version, stat: request.wantStat ? statOf(node) : undefined };
}

/** Does not change the node's value, version or revision, so watchers are not notified. */
function applySetAcl(edit: TreeEdit, request: RequestId, command: SetAcl): Done | Refused {
  const { state } = edit;
  const { path, acl, aclVersion } = command;
  const problem = aclProblem(acl);
  if (problem) return refused(state, 'InvalidAcl', problem);
  const node = nodeAt(state, path);
  if (!node) return refuseMissing(state, path);
  if (!nodeAllows(node, PERMISSIONS.admin, request.identities))
    return refused(state, 'NoAuth', `this caller cannot change the ACL of ${path}`);
  if (aclVersion !== undefined && aclVersion !== node.aclVersion)
    return refused(state, 'BadVersion', `the ACL of ${path} has version ${node.aclVersion}, not ${aclVersion}`);

  const { ephemeralOwner, container, ttlMs } = node;
  setRareProps(edit, node, rarePropsOf({ ephemeralOwner, container, ttlMs, acl: internAcl(state, acl), aclVersion: node.aclVersion + 1 }));
  return { kind: 'done', revision: state.revision, version: node.aclVersion, stat: request.wantStat ? statOf(node) : undefined };
}

function applyDelete(edit: TreeEdit, request: RequestId, command: Delete): Done | Refused {
  const { state } = edit;
  const { path, recursive = false } = command;
  const { identities } = request;
  if (path === '/') return refused(state, 'BadPath', '/ cannot be deleted');
  const node = nodeAt(state, path);
  if (!node) return refuseMissing(state, path);
  const parent = nodeAt(state, parentPath(path))!;
  const deniedPath = nodeAllows(parent, PERMISSIONS.delete, identities)
    ? recursive && firstUndeletable(path, node, identities)
    : parentPath(path);
  if (deniedPath) return refused(state, 'NoAuth', `this caller cannot delete children of ${deniedPath}`);
  const mismatch = versionMismatch(node, path, command);
  if (mismatch) return refused(state, 'BadVersion', mismatch);
  if (node.children && !recursive) return refused(state, 'NotEmpty', `${path} has ${quantity(node.childCount, 'child', 'children')}`);

  removeNode(edit, parent, path, lastName(path));
  return { kind: 'done', revision: state.revision };
}

/** The first node, at or below this one and in order of names, whose children the caller may not delete. */
function firstUndeletable(path: string, node: TreeNode, identities: readonly string[] | undefined): string | undefined {
  const { children } = node;
  if (identities === undefined || !children) return undefined;
  if (!nodeAllows(node, PERMISSIONS.delete, identities)) return path;
  for (const name of children.names()) {
    const deniedPath = firstUndeletable(childPath(path, name), children.get(name)!, identities);
    if (deniedPath) return deniedPath;
  }
  return undefined;
}
