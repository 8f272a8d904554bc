/** The certificate authority's hourly maintenance: starts a key rotation at half of the root's lifetime, and deletes old keys and join tokens. */
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { startLoop } from '../../base/loop.ts';
import type { Authority } from '../certificates/authority.ts';
import type { JoinStore } from '../certificates/join-store.ts';
import { rotationDue } from '../core/authority-rotation.ts';

/** The steps of a key rotation are a day apart, so checking every hour is enough. A key that is no longer needed is deleted within an hour. */
const EVERY_MS = 3_600_000;
/** Expired join tokens are kept this long, so that it is possible to find out why one was rejected. */
const EXPIRED_TOKEN_RETENTION_MS = 7 * 24 * 3_600_000;

export interface MaintenanceOptions {
  authority: Authority;
  store: JoinStore;
  clock: Clock;
  log: Logger;
  signal: AbortSignal;
}

export function maintainAuthority(options: MaintenanceOptions): Promise<void> {
  return startLoop({ name: 'authority.keep', intervalMs: EVERY_MS, firstMs: 0, ...options, round: () => maintainOnce(options) }).ended;
}

/** `tidy` deletes keys that will not sign again. A join token is the secret with which a new host gets its first certificate. */
export async function maintainOnce({ authority, store, clock, log }: Omit<MaintenanceOptions, 'signal'>): Promise<void> {
  const nowMs = clock.nowMs();
  await authority.tidy();
  if (rotationDue(await authority.trusted(), nowMs)) {
    const { signsFromMs } = await authority.rotate();
    log.info({ signsFrom: new Date(signsFromMs).toISOString() }, 'authority.root-announced');
  }
  await store.forgetExpired(nowMs - EXPIRED_TOKEN_RETENTION_MS);
}
