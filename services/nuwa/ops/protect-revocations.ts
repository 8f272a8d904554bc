/**
 * The right `write` on the revocations, which every node has, only allows adding an entry for a token that the caller has signed. Any other change
 * needs `admin`, on the revocations or on Nuwa, whose administrators control the whole tree anyway. So does a change of the hosts' membership,
 * because control hosts revoke a host that is leaving or removed.
 */
import { MEMBERSHIP_PATHS } from '../../hosts/contract.ts';
import { type Caller, callerMay } from '../../kuafu/guard-contract.ts';
import { assertMay } from '../../kuafu/server.ts';
import { delegationId, REVOCATIONS_PATH } from '../../zhongkui/contract.ts';
import type { Change, Check } from '../core/tree/command.ts';
import { isUnder, lastName, parentPath } from '../core/tree/path.ts';
import { pathResource, ZHONGKUI_PATH } from '../core/tree/resources.ts';

/** Errors: PermissionDenied. */
export function assertMayChangeRevocations(operation: Change | Check, caller: Caller, cluster: string): void {
  if (!changesRevocations(operation) && !changesMembership(operation)) return;
  if (revokesOwnDelegation(operation, caller)) return;
  if (callerMay(caller, 'admin', pathResource({ path: '/' }, cluster))) return;
  assertMay(caller, 'admin', pathResource({ path: REVOCATIONS_PATH }, cluster));
}

function changesRevocations({ kind, path }: Change | Check): boolean {
  if (path === ZHONGKUI_PATH) return kind === 'delete';
  // The directory's value means nothing. Each revocation sets it, so that followers can tell whether their copy is complete.
  if (path === REVOCATIONS_PATH && kind === 'set') return false;
  return isUnder(path, REVOCATIONS_PATH, true);
}

function changesMembership({ kind, path }: Change | Check): boolean {
  if (kind === 'check') return false;
  return MEMBERSHIP_PATHS.some((root) => isUnder(path, root, true) || (kind === 'delete' && isUnder(root, path, true)));
}

function revokesOwnDelegation(operation: Change | Check, caller: Caller): boolean {
  if (operation.kind !== 'create' || operation.ephemeral) return false;
  const { path } = operation;
  return parentPath(path) === REVOCATIONS_PATH && lastName(path).startsWith(delegationId(caller.key, ''));
}
