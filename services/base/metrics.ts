/**
 * Metrics are declared once and used in two places. The file `metrics.ts` of each service declares names, help texts and labels. It has no run-time imports,
 * so that dashboards and alert rules can read it too. The service itself creates the metrics from the declaration with `createMetrics`.
 *
 * Names are `feitian_<subsystem>_<what>_<unit>`, with base units (seconds, bytes), and counters end with `_total`, as the Prometheus documentation
 * recommends. The labels `node`, `rack`, `role` and `instance` belong to the scrape target and come from service discovery. A metric has its own label
 * `node` only if one process reports values for many nodes.
 */
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { DURATION_BUCKETS } from './seconds.ts';

export interface MetricSpec {
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly name: `feitian_${string}`;
  readonly help: string;
  readonly labels?: readonly string[];
  /** Upper bounds of a histogram's buckets, in the unit of the name. @default DURATION_BUCKETS */
  readonly buckets?: readonly number[];
}
export type MetricSpecs = Readonly<Record<string, MetricSpec>>;

export { DURATION_BUCKETS };

type LabelOf<S extends MetricSpec> = S['labels'] extends readonly (infer Label extends string)[] ? Label : never;
type MetricOf<S extends MetricSpec> = S['kind'] extends 'counter'
  ? Counter<LabelOf<S>>
  : S['kind'] extends 'gauge'
    ? Gauge<LabelOf<S>>
    : Histogram<LabelOf<S>>;
export type Metrics<S extends MetricSpecs> = { readonly [Name in keyof S]: MetricOf<S[Name]> };

/** The metrics of this process, for all its roles. */
export const processRegistry = new Registry();

/**
 * Adds the metrics of Node.js itself. Measuring event loop lag wakes an idle process for each sample, which costs 0.1% of a core even at this
 * interval. So only a process that can be scraped does it, and the runners of containers don't.
 */
export function collectRuntimeMetrics(): void {
  if (!processRegistry.getSingleMetric('nodejs_version_info'))
    collectDefaultMetrics({ register: processRegistry, eventLoopMonitoringPrecision: 50 });
}

/** Creates the declared metrics. Those that already exist are reused, so that several roles in one process share them. */
export function createMetrics<const S extends MetricSpecs>(specs: S, registry: Registry = processRegistry): Metrics<S> {
  const metrics = Object.entries(specs).map(([key, spec]) => [key, registry.getSingleMetric(spec.name) ?? create(spec, registry)]);
  return Object.fromEntries(metrics) as Metrics<S>;
}

function create({ kind, name, help, labels = [], buckets = DURATION_BUCKETS }: MetricSpec, registry: Registry): object {
  const options = { name, help, labelNames: [...labels], registers: [registry] };
  if (kind === 'counter') return new Counter(options);
  return kind === 'gauge' ? new Gauge(options) : new Histogram({ ...options, buckets: [...buckets] });
}

/** One value of a metric. `suffix` is for the series of a histogram: `_bucket`, `_sum`, `_count`. */
export interface Sample<Label extends string = string> {
  labels?: Partial<Record<Label, string | number>>;
  value: number;
  suffix?: string;
}
type Collector<Label extends string> = () => Iterable<Sample<Label>> | Promise<Iterable<Sample<Label>>>;
interface CollectedMetric<Label extends string> {
  get(): Promise<{ values: { labels: Partial<Record<Label, string | number>>; value: number }[] }>;
}

const collectorsByMetric = new WeakMap<object, Set<Collector<string>>>();

/**
 * Registers a collector that computes a metric's values only when it is scraped. A metric can have several collectors; values with the same labels
 * are summed. @returns a function that removes the collector.
 */
export function collectOnScrape<Label extends string>(metric: CollectedMetric<Label>, collector: Collector<NoInfer<Label>>): () => void {
  const collectors: Set<Collector<string>> = collectorsByMetric.get(metric) ?? new Set();
  if (!collectorsByMetric.has(metric)) {
    collectorsByMetric.set(metric, collectors);
    const { name, help, type, aggregator } = metric as unknown as Record<'name' | 'help' | 'type' | 'aggregator', string>;
    const get = async () => {
      const samples = await Promise.all([...collectors].map(async (each) => [...(await each())]));
      return { name, help, type, aggregator, values: addUp(name!, samples.flat()) };
    };
    // prom-client calls `getForPromString` instead of `get` for histograms.
    Object.assign(metric, { get, getForPromString: get });
  }
  collectors.add(collector);
  return () => void collectors.delete(collector);
}

function addUp(name: string, samples: readonly Sample[]): object[] {
  const sums = new Map<string, { labels: object; value: number; metricName: string }>();
  for (const { labels = {}, value, suffix = '' } of samples) {
    const key = suffix + JSON.stringify(labels);
    const sum = sums.get(key);
    if (sum) sum.value += value;
    else sums.set(key, { labels, value, metricName: name + suffix });
  }
  return [...sums.values()];
}
