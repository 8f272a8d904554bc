import { counter, gauge, histogram } from './declare-metric.ts';
import type { MetricSpecs } from './metrics.ts';

/**
 * Describes a service, such as OSS, in which external clients store resources, such as buckets. Its metrics, dashboard and alerts are generated from
 * this declaration (dashboards/client-service.ts).
 */
export interface ClientService<Thing extends string = string> {
  /** Used in metric names. */
  name: string;
  title: string;
  /** Human-readable name of the service, as in "requests to object storage". */
  about: string;
  /** Human-readable name of the clients, as in "Requests of S3 clients". */
  clients: string;
  /** The kind of resource that clients create, such as `bucket`. */
  thing: Thing;
  /** The items that such a resource contains, such as `objects`. */
  contents: string;
  /** A note on which items the gauges count, as in "all versions count". */
  counted: string;
  /** Name of the alert for failing requests. Each alert has a runbook. */
  failingAlert: string;
}

/** Declares the metrics of a client service. The label `action` is the permission that a request needs, such as `GetObject`. */
export function clientServiceMetrics<const Thing extends string>({ name, clients, thing, contents, counted }: ClientService<Thing>) {
  const ofThing = (what: string) => `feitian_${name}_${thing}_${what}` as const;
  return {
    requests: counter(
      `feitian_${name}_requests_total`,
      `Requests of ${clients} that ended, by action and class of their status: 2xx, 3xx, 4xx, 5xx, or cut if the client got no complete answer`,
      'action',
      'status',
    ),
    requestSeconds: histogram(
      `feitian_${name}_request_duration_seconds`,
      'Time from the headers of a request to the end of its answer',
      'action',
    ),
    receivedBytes: counter(`feitian_${name}_received_bytes_total`, `Bytes that ${clients} have sent`),
    sentBytes: counter(`feitian_${name}_sent_bytes_total`, `Bytes that were sent to ${clients}`),
    contents: gauge(ofThing(contents), `How many ${contents} a ${thing} has; ${counted}`, thing),
    bytes: gauge(ofThing('bytes'), `Bytes in a ${thing}; ${counted}`, thing),
  } as const satisfies MetricSpecs;
}
export type ClientServiceMetrics = ReturnType<typeof clientServiceMetrics<string>>;

/** A client service whose resources can have quotas. It has one more metric, and adds `quotaPanel` to its dashboard and `quotaAlert` to its alerts. */
export interface ServiceWithQuotas<Thing extends string = string> extends ClientService<Thing> {
  /** Describes what clients see when a quota is exhausted. */
  whenFull: string;
  almostFullAlert: string;
}

export const quotaShareMetric = <const Thing extends string>({ name, thing, contents }: ServiceWithQuotas<Thing>) =>
  gauge(
    `feitian_${name}_${thing}_quota_share`,
    `How much of its quota a ${thing} uses, from 0 to 1: of ${contents} or bytes, whichever is more. Absent without a quota`,
    thing,
  );
export type QuotaShareMetric = ReturnType<typeof quotaShareMetric<string>>;
