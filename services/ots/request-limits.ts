import type { Clock } from '../base/clock.ts';
import type { Queryable } from '../base/database.ts';
import { type Limit, OtsError } from './contract.ts';
import { RequestBudget } from './core/request-budget.ts';
import { limits } from './tables.ts';

/** Cache TTL: a changed limit takes effect on every frontend within this time. */
const CACHE_MS = 5_000;

/** Enforces the rate limits of tables and access keys, with token buckets. Each frontend (OTS server) counts separately. */
export class RequestLimits {
  readonly #db: Queryable;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #onThrottled: (limit: Limit) => void;
  readonly #budgets = new Map<string, RequestBudget>();
  #cache: { readonly atMs: number; readonly limits: Promise<Map<string, Limit>> } | undefined;

  constructor(db: Queryable, clock: Pick<Clock, 'monotonicMs'>, onThrottled: (limit: Limit) => void) {
    this.#db = db;
    this.#clock = clock;
    this.#onThrottled = onThrottled;
  }

  /** Counts `count` reads or writes. Errors: RequestLimitExceeded, ProvisionedThroughputExceededException; clients retry after both. */
  async admit(right: 'read' | 'write', count: number, tableName: string, accessKeyId: string | undefined): Promise<void> {
    const all = await this.#loadLimits();
    if (all.size === 0) return;
    // The key is checked first, so that its throttled requests do not use up the table's budget.
    for (const id of [`key ${accessKeyId ?? ''}`, `table ${tableName}`]) {
      const limit = all.get(id);
      const perSecond = limit?.[`${right}s`];
      if (!limit || !perSecond) continue;
      const budget = this.#budgets.get(`${right} ${id}`) ?? new RequestBudget();
      this.#budgets.set(`${right} ${id}`, budget);
      if (budget.take(count, perSecond, this.#clock.monotonicMs())) continue;
      this.#onThrottled(limit);
      const code = limit.kind === 'key' ? 'RequestLimitExceeded' : 'ProvisionedThroughputExceededException';
      throw new OtsError(code, `The ${id} is limited to ${perSecond} ${right}s a second. Try again later, or see: feitian ots limit`);
    }
  }

  forget(): void {
    this.#cache = undefined;
  }

  #loadLimits(): Promise<Map<string, Limit>> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#cache && nowMs - this.#cache.atMs < CACHE_MS) return this.#cache.limits;
    const read = this.#db
      .select()
      .from(limits)
      .then((all) => new Map(all.map((limit) => [`${limit.kind} ${limit.name}`, limit])));
    read.catch(() => this.forget());
    this.#cache = { atMs: nowMs, limits: read };
    return read;
  }
}
