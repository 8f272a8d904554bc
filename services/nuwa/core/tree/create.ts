import { PERMISSIONS, VALUE_BYTES_MAX } from '../../contract.ts';
import { aclProblem, internAcl, nodeAllows } from './acl.ts';
import type { Create, Done, Refused, RequestId } from './command.ts';
import type { Directory } from './directory.ts';
import { insertNode, removeNode, setNextSequence, type TreeEdit } from './edit.ts';
import { rarePropsOf, statOf, type TreeNode } from './node.ts';
import { childNameProblem, childPath, joinPath, lastName, parentPath, parsePath } from './path.ts';
import { refused } from './refused.ts';
import { nodeAt, type Session, type TreeState, walkPath } from './state.ts';

/** Creates a node in Nuwa's tree. All checks come first, so that a refused command creates no parents. `rare`: fields that plain nodes lack. */
export function applyCreate(edit: TreeEdit, session: Session, request: RequestId, command: Create): Done | Refused {
  const { state } = edit;
  const { path, value, noValue, ephemeral = false, sequential = false, replace = false, container = false, ttlMs } = command;
  const { identities } = request;
  const problem = optionsProblem(command);
  if (problem) return refused(state, 'BadArguments', problem);
  if (value.length > VALUE_BYTES_MAX) return refused(state, 'ValueTooLarge', `${value.length} bytes, the limit is ${VALUE_BYTES_MAX}`);
  const badAcl = command.acl && aclProblem(command.acl);
  if (badAcl) return refused(state, 'InvalidAcl', badAcl);
  const target = findTarget(state, command);
  if (target.kind === 'refused') return target;
  const { missing } = target;
  if (!nodeAllows(target.parent, PERMISSIONS.create, identities))
    return refused(state, 'NoAuth', `this caller cannot create children of ${target.parentPath}`);

  const siblings = missing.length === 0 ? target.parent.directory : undefined;
  const { name, nextSequence } = sequential ? nextName(target.name, siblings) : { name: target.name, nextSequence: 0 };
  const fullPath = sequential ? path + name.slice(target.name.length) : path;
  const existing = siblings?.get(name);
  const replaced = replace && existing?.ephemeralOwner !== undefined;
  if (existing && !replaced) return refused(state, 'NodeExists', `${fullPath} already exists`);
  if (replaced && !nodeAllows(target.parent, PERMISSIONS.delete, identities))
    return refused(state, 'NoAuth', `this caller cannot delete children of ${target.parentPath}`);

  let { parent, parentPath: currentPath } = target;
  if (replaced) removeNode(edit, parent, fullPath, name);
  for (const each of missing) {
    currentPath = childPath(currentPath, each);
    parent = insertNode(edit, parent, currentPath, each, { creator: session.creator });
  }
  if (sequential) setNextSequence(edit, parent, nextSequence);
  const acl = command.acl && internAcl(state, command.acl);
  const rare = rarePropsOf({ ephemeralOwner: ephemeral ? session.id : undefined, container, ttlMs, acl });
  const node = insertNode(edit, parent, fullPath, name, { creator: session.creator, value, noValue, rare });
  return { kind: 'done', revision: state.revision, path: fullPath, stat: request.wantStat ? statOf(node) : undefined };
}

/** Where in the tree a new node goes. */
interface Target {
  kind: 'place';
  /** The last existing node of the path, and the names that are missing below it. */
  parent: TreeNode;
  parentPath: string;
  missing: string[];
  /** The requested name, without the counter of a sequential node. */
  name: string;
}

function findTarget(state: TreeState, { path, sequential = false, parents = false }: Create): Target | Refused {
  // The counter alone can be the name, so `/dir/` is valid for a sequential node.
  const wanted = sequential ? path + counterText(0) : path;
  if (/^\/[^/]/.test(wanted)) {
    const parent = nodeAt(state, parentPath(wanted));
    if (parent && !childNameProblem(wanted, lastName(wanted))) {
      if (parent.ephemeralOwner !== undefined) return refused(state, 'EphemeralChild', `${parentPath(wanted)} is ephemeral`);
      return { kind: 'place', parent, parentPath: parentPath(wanted), missing: [], name: lastName(path) };
    }
  }
  const { segments, problem } = parsePath(wanted);
  if (!segments) return refused(state, 'BadPath', `${path}: ${problem}`);
  if (segments.length === 0) return refused(state, 'NodeExists', '/ always exists');
  const names = segments.slice(0, -1);
  const { node, depth } = walkPath(state, names);
  const existingNames = names.slice(0, depth);
  if (node.ephemeralOwner !== undefined) return refused(state, 'EphemeralChild', `${joinPath(existingNames)} is ephemeral`);
  if (!parents) return refused(state, 'NoNode', `${joinPath(names.slice(0, depth + 1))}, the parent, does not exist`);
  return { kind: 'place', parent: node, parentPath: joinPath(existingNames), missing: names.slice(depth), name: lastName(path) };
}

function optionsProblem({ ephemeral, sequential, replace, container, ttlMs }: Create): string | undefined {
  if (ephemeral && container) return 'a node cannot be ephemeral and a container, because ephemeral nodes have no children';
  if (ephemeral && ttlMs !== undefined) return 'an ephemeral node cannot have a TTL, because it is deleted with its session';
  if (container && ttlMs !== undefined) return 'a container cannot have a TTL, because it is deleted after its last child';
  if (sequential && replace) return 'a sequential node always gets a new name, so it cannot replace another';
  if (ttlMs !== undefined && !(Number.isSafeInteger(ttlMs) && ttlMs > 0)) return `${ttlMs} ms is not a valid TTL`;
  return undefined;
}

/** The name of the next sequential node. Skips names that a client has already created explicitly. */
function nextName(prefix: string, siblings: Directory | undefined): { name: string; nextSequence: number } {
  let nextSequence = siblings?.nextSequence ?? 0;
  let name: string;
  do name = prefix + counterText(nextSequence++);
  while (siblings?.has(name));
  return { name, nextSequence };
}

const COUNTER_DIGITS = 10;

function counterText(counter: number): string {
  return String(counter).padStart(COUNTER_DIGITS, '0');
}
