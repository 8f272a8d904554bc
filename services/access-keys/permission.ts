import { type CallContext, KuafuError } from '../kuafu/contract.ts';
import { callerMay } from '../kuafu/guard-contract.ts';
import { assertMay } from '../kuafu/server.ts';
import type { AccessKey } from './contract.ts';

type Caller = CallContext['caller'];

/** Whether the caller has `admin` on every resource that the key can reach. */
export const mayManageKey = (caller: Caller, { capabilities }: Pick<AccessKey, 'capabilities'>): boolean =>
  capabilities.every(({ resource }) => callerMay(caller, 'admin', resource));

export function assertMayManageKey(caller: Caller, key: AccessKey): void {
  if (!mayManageKey(caller, key))
    throw new KuafuError('PermissionDenied', `${caller.name} has no admin right on all that ${key.accessKeyId} can reach`);
}

/** Throws PermissionDenied unless the caller has all rights that the key would get. */
export function assertMayGive(caller: Caller, capabilities: AccessKey['capabilities']): void {
  for (const { resource, operations } of capabilities) for (const operation of operations) assertMay(caller, operation, resource);
}
