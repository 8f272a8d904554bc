import type { Instance, Service } from './services.ts';

/** An instance that has just failed is avoided for this long if there are others. It stays registered for up to 5 s if its node died. */
const AVOID_MS = 1_000;

/**
 * Load balancing: picks the instance with the fewest requests in flight (`underWay`), and among those the least recently used. `tried`: those that
 * have failed this request. `isMeant`: accepts the version that the traffic split chose; without a healthy instance of it, any other is used.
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
  return a.underWay === b.underWay ? a.lastRequest < b.lastRequest : a.underWay < b.underWay;
}
