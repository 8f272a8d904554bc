import { setTimeout as delay } from 'node:timers/promises';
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
      waitingForSpace(service, () => service[name](request, { timeoutMs: MASTER_TIMEOUT_MS, ...options }) as Promise<unknown>).catch(
        (error: unknown) => {
          if (!hasCode(error, 'InvalidRequest')) throw error;
          // Keep which field is wrong and why, but drop the name of the RPC method.
          throw new PanguError('EINVAL', error.reason.replace(`${MASTER_SERVICE}.${name}: `, ''), { cause: error });
        },
      );
  }
  return withTimeout as Masters;
}

/** Enough for two rounds of removing kept data and collecting its chunks. */
const SPACE_WAIT_MS_MAX = 240_000;
/** Chunk servers report their space this often. */
const SPACE_POLL_MS = 3_000;

/** Waits a moment if kept data gives way. @returns whether another try can find space */
export async function pauseForSpace(masters: Pick<Masters, 'keptSpace'>): Promise<boolean> {
  const answer = await masters.keptSpace({}).catch(() => undefined);
  return answer?.kept?.givesWay === true && delay(SPACE_POLL_MS, true);
}

async function waitingForSpace<T>(masters: Masters, call: () => Promise<T>): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += SPACE_POLL_MS) {
    try {
      return await call();
    } catch (error) {
      if (!hasCode(error, 'ENOSPC') || waitedMs >= SPACE_WAIT_MS_MAX || !(await pauseForSpace(masters))) throw error;
    }
  }
}
