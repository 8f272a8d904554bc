import type { Random } from './random.ts';

export interface BackoffOptions {
  /** @default 50 */
  firstMs?: number;
  /** @default 5_000 */
  maxMs?: number;
  /** @default 2 */
  factor?: number;
}

/** Delay before retry number `attempt`, from 1. It grows exponentially; half of it is jitter, to spread out callers that fail together. */
export function backoffMs(attempt: number, random: Random, options: BackoffOptions = {}): number {
  const { firstMs = 50, maxMs = 5_000, factor = 2 } = options;
  const ceiling = Math.min(maxMs, firstMs * factor ** Math.max(0, attempt - 1));
  return Math.round(ceiling / 2 + (random.next() * ceiling) / 2);
}
