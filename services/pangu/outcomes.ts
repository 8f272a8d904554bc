import { FeitianError } from '../base/errors.ts';
import { faultPoint } from '../base/fault-points.ts';
import { collectOnScrape, type Metrics, type Sample } from '../base/metrics.ts';
import type { Implementation } from '../kuafu/contract.ts';
import type { PANGU_CHUNK_METRICS } from './metrics.ts';

type Handler = Implementation['handlers'][string];
type OperationsMetric = Metrics<typeof PANGU_CHUNK_METRICS>['operations'];

/**
 * Counts RPC calls by method and result (`OK` or an error code). It keeps its own map and builds the metric's labels only at a scrape, because
 * building them for each call would noticeably slow a small append, which takes tens of microseconds.
 */
export class RpcOutcomeCounter {
  readonly #counts = new Map<string, { ok: number; failed: Map<string, number> }>();
  readonly stop: () => void;

  constructor(metric: OperationsMetric) {
    this.stop = collectOnScrape(metric, () => this.#samples());
  }

  /** Returns the same service with counted methods. The start and end of each method are fault points for tests. */
  counted({ contract, handlers }: Implementation): Implementation {
    const counted = Object.entries(handlers).map(([name, handler]) => [name, this.#countedAs(name, handler)]);
    return { contract, handlers: Object.fromEntries(counted) };
  }

  #countedAs(operation: string, handler: Handler): Handler {
    const count = { ok: 0, failed: new Map<string, number>() };
    this.#counts.set(operation, count);
    const [begins, ends] = [`${operation}.begins`, `${operation}.ends`];
    return async (request, call) => {
      faultPoint(begins);
      try {
        const reply = await handler(request, call);
        count.ok++;
        faultPoint(ends);
        return reply;
      } catch (error) {
        const code = error instanceof FeitianError ? error.code : 'Internal';
        count.failed.set(code, (count.failed.get(code) ?? 0) + 1);
        throw error;
      }
    };
  }

  #samples(): Sample<'operation' | 'code'>[] {
    return [...this.#counts].flatMap(([operation, { ok, failed }]) =>
      [['OK', ok] as const, ...failed].map(([code, value]) => ({ labels: { operation, code }, value })),
    );
  }
}
