import { collectOnScrape, createMetrics, type MetricSpecs, type Sample } from '../base/metrics.ts';
import { type CallMeter, meters, totals } from './meter.ts';
import { KUAFU_METRICS } from './metrics.ts';

/** A metric that is always zero. It is kept because it was released, and users' dashboards and alerts may query it. */
const ALWAYS_ZERO = {
  hedges: {
    kind: 'counter',
    name: 'feitian_kuafu_hedges_total',
    help: 'Always 0: late calls are not sent to a second instance',
    labels: ['outcome'],
  },
} as const satisfies MetricSpecs;

/** Exposes Kuafu's in-memory counters (meter.ts: one `CallMeter` per method and side) as this process's Prometheus metrics. */
export function reportKuafu(): void {
  const metrics = createMetrics(KUAFU_METRICS);
  collectOnScrape(metrics.calls, () => meters.flatMap(callsOf));
  collectOnScrape(metrics.refused, () => meters.flatMap(refusedOf));
  collectOnScrape(metrics.callSeconds, () => meters.flatMap(secondsOf));
  collectOnScrape(metrics.callsInFlight, () => [{ value: totals.callsInFlight }]);
  collectOnScrape(metrics.connections, () => [
    { labels: { side: 'client' }, value: totals.clientConnections },
    { labels: { side: 'server' }, value: totals.serverConnections },
  ]);
  collectOnScrape(metrics.bytes, () => [
    { labels: { direction: 'in' }, value: totals.bytesIn },
    { labels: { direction: 'out' }, value: totals.bytesOut },
  ]);
  collectOnScrape(metrics.methodBytes, () => meters.flatMap((meter) => samplesByDirection(meter, meter.bytesIn, meter.bytesOut)));
  collectOnScrape(metrics.streamMessages, () => meters.flatMap((meter) => samplesByDirection(meter, meter.messagesIn, meter.messagesOut)));
  collectOnScrape(metrics.unreadBytes, () => [{ value: totals.unreadBytes }]);
  collectOnScrape(metrics.creditWaiting, () => metersWithCreditWaits().map((meter) => sampleOf(meter, meter.creditWaiting)));
  collectOnScrape(metrics.creditWaits, () => metersWithCreditWaits().map((meter) => sampleOf(meter, meter.creditWaits)));
  collectOnScrape(metrics.breakersOpened, () => [{ value: totals.breakersOpened }]);
  collectOnScrape(createMetrics(ALWAYS_ZERO).hedges, () =>
    ['won', 'lost', 'withheld'].map((outcome) => ({ labels: { outcome }, value: 0 })),
  );
  collectOnScrape(metrics.creditWaitSeconds, () => metersWithCreditWaits().map((meter) => sampleOf(meter, meter.creditWaitedMs / 1000)));
}

const metersWithCreditWaits = (): CallMeter[] => meters.filter(({ creditWaiting, creditWaits }) => creditWaiting > 0 || creditWaits > 0);

function sampleOf({ side, service, method }: CallMeter, value: number): Sample<'side' | 'service' | 'method'> {
  return { labels: { side, service, method }, value };
}

function samplesByDirection(
  { side, service, method }: CallMeter,
  valueIn: number,
  valueOut: number,
): Sample<'side' | 'service' | 'method' | 'direction'>[] {
  const directions: [string, number][] = [
    ['in', valueIn],
    ['out', valueOut],
  ];
  return directions.filter(([, value]) => value > 0).map(([direction, value]) => ({ labels: { side, service, method, direction }, value }));
}

function callsOf({ side, service, method, ok, failures }: CallMeter): Sample<'side' | 'service' | 'method' | 'code'>[] {
  const outcomes: [string, number][] = [['OK', ok], ...failures];
  return outcomes.filter(([, value]) => value > 0).map(([code, value]) => ({ labels: { side, service, method, code }, value }));
}

function refusedOf({ service, method, refusals }: CallMeter): Sample<'service' | 'method' | 'code'>[] {
  return [...refusals].map(([code, value]) => ({ labels: { service, method, code }, value }));
}

function secondsOf({ side, service, method, durations }: CallMeter): Sample<'side' | 'service' | 'method'>[] {
  // A process never calls most of the methods that it knows.
  return durations.count === 0 ? [] : [...durations.samples({ side, service, method })];
}
