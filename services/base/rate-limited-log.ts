import type { Logger } from './log.ts';

const LINES_MAX = 500;
const REPEATS_MAX = 3;

/**
 * Rate-limits log lines that clients can trigger at will, so that they can't fill the disk. Between two flushes, the first `REPEATS_MAX` lines of
 * each kind are logged, up to `LINES_MAX` in all. The rest are counted, and `flush`, which the owner must call regularly, logs the counts.
 */
export class RateLimitedLog {
  readonly #event: string;
  readonly #log: Logger;
  #kinds = new Map<string, { level: 'info' | 'warn'; fields: Record<string, unknown>; count: number }>();
  #lines = 0;
  #untrackedLines = 0;

  constructor(event: string, log: Logger) {
    this.#event = event;
    this.#log = log;
  }

  record(kind: string, level: 'info' | 'warn', fields: Record<string, unknown>): void {
    let known = this.#kinds.get(kind);
    if (!known) {
      if (this.#lines >= LINES_MAX) {
        this.#untrackedLines++;
        return;
      }
      this.#kinds.set(kind, (known = { level, fields, count: 0 }));
    }
    known.count++;
    known.fields = fields;
    if (known.count > REPEATS_MAX || this.#lines >= LINES_MAX) return;
    this.#lines++;
    this.#log[level](fields, this.#event);
  }

  flush(): void {
    for (const { level, fields, count } of this.#kinds.values())
      if (count > REPEATS_MAX) this.#log[level]({ ...fields, more: count - REPEATS_MAX }, `${this.#event} and ${count - REPEATS_MAX} more`);
    if (this.#untrackedLines > 0) this.#log.warn({ more: this.#untrackedLines }, `${this.#event} by others, ${this.#untrackedLines} times`);
    this.#kinds = new Map();
    this.#lines = 0;
    this.#untrackedLines = 0;
  }
}
