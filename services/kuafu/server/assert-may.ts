import { KuafuError } from '../contract.ts';
import { type Caller, NOBODY } from '../guard-contract.ts';

/** Throws PermissionDenied, which the server writes to the audit log. */
export function assertMay(caller: Caller, operation: string, resource: string, advice?: string): void {
  const reason = caller === NOBODY ? undefined : caller.refusal(operation, resource);
  if (reason !== undefined)
    throw new KuafuError('PermissionDenied', advice ? `${reason}; ${advice}` : reason, { details: { operation, resource } });
}
