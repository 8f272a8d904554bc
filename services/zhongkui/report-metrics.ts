/** Reports Zhongkui's Prometheus metrics: authentication outcomes, the age of the revocation list, and the expiry of tokens and certificates. */
import { type Clock, systemClock } from '../base/clock.ts';
import { collectOnScrape, createMetrics } from '../base/metrics.ts';
import type { Audit } from './audit.ts';
import { REVOCATION_FRESH_MS } from './contract.ts';
import { ZHONGKUI_METRICS } from './metrics.ts';
import type { RevocationView } from './revocations/view.ts';

const noSamples = () => [];

function metrics() {
  const made = createMetrics(ZHONGKUI_METRICS);
  // Without a value, a gauge would report 0, which would look like an expired certificate on hosts that have none.
  for (const gauge of [made.tokenSeconds, made.certificateSeconds]) collectOnScrape(gauge, noSamples);
  return made;
}

/** Wraps an audit log, and counts its events. */
export function countingAudit(audit: Audit): Audit {
  const { admissions, refusals } = metrics();
  return {
    allowed: (caller, method, operation, prefix) => audit.allowed(caller, method, operation, prefix),
    admitted(caller) {
      admissions.inc({ outcome: 'admitted' });
      audit.admitted(caller);
    },
    rejected(error) {
      admissions.inc({ outcome: error.code });
      audit.rejected(error);
    },
    refused(caller, method, operation, resource, reason) {
      // `service` has few values, since calls to unknown services never get here. A caller with no key or an invalid token is unauthenticated.
      const code = caller.key === '' || caller.ended() !== undefined ? 'Unauthenticated' : 'PermissionDenied';
      refusals.inc({ service: method.slice(0, method.lastIndexOf('.')), code });
      audit.refused(caller, method, operation, resource, reason);
    },
  };
}

/** Reports the number of revocations and their age. @returns a function that stops reporting. */
export function reportRevocations(view: RevocationView, clock: Pick<Clock, 'monotonicMs'> = systemClock): () => void {
  const { revocations, revocationsAgeSeconds } = metrics();
  const stops = [
    collectOnScrape(revocations, () => [{ value: view.revocations.size }]),
    collectOnScrape(revocationsAgeSeconds, () => {
      const confirmedAtMs = view.freshUntilMs - REVOCATION_FRESH_MS;
      // No sample before the first revocation list: Nuwa's servers start before they can get one.
      return Number.isFinite(confirmedAtMs) ? [{ value: Math.max(0, clock.monotonicMs() - confirmedAtMs) / 1000 }] : [];
    }),
  ];
  return () => stops.forEach((stop) => void stop());
}

/** Reports the remaining lifetime of this process's token. @returns a function that stops reporting. */
export function reportToken(
  identity: { readonly grant: { readonly expiresAtMs: number } },
  clock: Pick<Clock, 'nowMs'> = systemClock,
): () => void {
  return collectOnScrape(metrics().tokenSeconds, () => [{ value: (identity.grant.expiresAtMs - clock.nowMs()) / 1000 }]);
}

/** Reports the remaining lifetime of the host's certificate. @returns a function that stops reporting. */
export function reportCertificate(
  keeper: { readonly current: { readonly notAfterMs: number } },
  clock: Pick<Clock, 'nowMs'> = systemClock,
): () => void {
  return collectOnScrape(metrics().certificateSeconds, () => [{ value: (keeper.current.notAfterMs - clock.nowMs()) / 1000 }]);
}
