import { type AuditLog, callerActor } from '../audit/contract.ts';
import type { GuardedCaller } from './caller.ts';

const SERVICE_DISCOVERY = /^nuwa:\/\/[^/]+\/services(\/|$)/;

/**
 * Writes an allowed call to the audit log. Left out are the cluster's own calls, which go on while it is idle, and calls without a resource, whose
 * handlers record what matters. Reads are counted by the right that allows them.
 */
export function recordAllowedCall(
  log: AuditLog,
  caller: GuardedCaller,
  action: string,
  operation: string,
  resource: string,
  peer?: string,
): void {
  if (caller.isInternal || resource === '') return;
  const isRead = operation === 'read';
  if (isRead && SERVICE_DISCOVERY.test(resource)) return;
  log.record('rpc', callerActor(caller, peer), { action, resource: isRead ? caller.prefixOf(operation, resource) : resource });
}
