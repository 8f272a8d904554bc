import type { Instance, Service } from './services.ts';

/** A failed instance is avoided for this long if there are others. This is needed because a dead node's instances stay registered for up to 5 s. */
const AVOID_MS = 1_000;

/**
 * Load balancing: picks the instance with the fewest requests in flight, then the least recently used. `tried` has the instances that failed this
 * request. `isMeant` tests for the version that the traffic split chose; if that has no healthy instance, any other is used.
 */
export function chooseInstance(
  { instances }: Pick<Service, 'instances'>,
  { tried, isMeant }: { tried: ReadonlySet<Instance>; isMeant?: ((version: string) => boolean) | undefined },
  nowMs: number,
): Instance | undefined {
  let best: Instance | undefined;
  for (const each of instances) if (!tried.has(each) && (!best || isBetter(each, best, nowMs, isMeant))) best = each;
  return best;
}

function isBetter(a: Instance, b: Instance, nowMs: number, isMeant: ((version: string) => boolean) | undefined): boolean {
  const [aFailed, bFailed] = [a, b].map(({ failedAtMs }) => nowMs - failedAtMs < AVOID_MS);
  if (aFailed !== bFailed) return bFailed!;
  if (isMeant && isMeant(a.version) !== isMeant(b.version)) return isMeant(a.version);
  return a.inFlight === b.inFlight ? a.lastRequest < b.lastRequest : a.inFlight < b.inFlight;
}
