import { type CallContext, KuafuError } from '../kuafu/contract.ts';
import { NOBODY } from '../kuafu/guard-contract.ts';
import type { AccessKey } from './contract.ts';

type Caller = CallContext['caller'];

/** Why the caller of a key management call is denied the operation, if it is. In an unsecured cluster (caller `NOBODY`), all is allowed. */
function refusalOf(caller: Caller, operation: string, resource: string): string | undefined {
  return caller === NOBODY ? undefined : caller.refusal(operation, resource);
}

export const isAllowed = (caller: Caller, operation: string, resource: string): boolean =>
  refusalOf(caller, operation, resource) === undefined;

/** Whether the caller has `admin` on every resource that the key can reach. */
export const mayManageKey = (caller: Caller, { capabilities }: Pick<AccessKey, 'capabilities'>): boolean =>
  capabilities.every(({ resource }) => isAllowed(caller, 'admin', resource));

export function assertMayManageKey(caller: Caller, key: AccessKey): void {
  if (!mayManageKey(caller, key))
    throw new KuafuError('PermissionDenied', `${caller.name} has no admin right on all that ${key.accessKeyId} can reach`);
}

/** Throws PermissionDenied unless the caller has all rights that the key would get. */
export function assertMayGive(caller: Caller, capabilities: AccessKey['capabilities']): void {
  for (const { resource, operations } of capabilities)
    for (const operation of operations) {
      const reason = refusalOf(caller, operation, resource);
      if (reason !== undefined) throw new KuafuError('PermissionDenied', reason, { details: { operation, resource } });
    }
}
