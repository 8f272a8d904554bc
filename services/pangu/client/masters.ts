import { hasCode } from '../../base/errors.ts';
import type { KuafuClient, ServiceClient } from '../../kuafu/contract.ts';
import { PanguError } from '../contract.ts';
import { MASTER_SERVICE, type MasterContract, masterService } from '../master-contract.ts';

/**
 * How long Kuafu retries a call to Pangu's masters; every call is safe to repeat. A failover of their Postgres takes about half of this
 * time.
 */
export const MASTER_TIMEOUT_MS = 60_000;

export type Masters = ServiceClient<MasterContract>;

export function connectMasters(kuafu: KuafuClient, cluster: string): Masters {
  const service = kuafu.service(masterService, `nuwa://${cluster}/${MASTER_SERVICE}/`);
  const withTimeout: Record<string, unknown> = {};
  for (const name of Object.keys(masterService.methods) as (keyof Masters)[]) {
    withTimeout[name] = (request: never, options = {}) =>
      service[name](request, { timeoutMs: MASTER_TIMEOUT_MS, ...options }).catch((error: unknown) => {
        if (!hasCode(error, 'InvalidRequest')) throw error;
        // Keep which field is wrong and why, but drop the name of the RPC method.
        throw new PanguError('EINVAL', error.reason.replace(`${MASTER_SERVICE}.${name}: `, ''), { cause: error });
      });
  }
  return withTimeout as Masters;
}
