import type { Random } from '../../../services/base/random.ts';
import type { DeliveryDelays, Faults } from '../../../services/kuafu/transports/memory.ts';

export interface FaultOptions {
  /** Probability that a frame is lost. @default 0 */
  drop?: number;
  /** Probability that a frame arrives twice. @default 0 */
  duplicate?: number;
  /** Range of the delay of each frame. @default [0, 0] */
  delayMs?: [min: number, max: number];
  /** Probability that a frame takes up to `reorderMs` longer, so that later ones overtake it. @default 0 */
  reorder?: number;
  /** @default 50 */
  reorderMs?: number;
}

/** Random faults from a seed, and manual partitions. */
export class SeededFaults implements Faults {
  readonly #random: Random;
  readonly #cut = new Set<string>();
  options: FaultOptions;

  constructor(random: Random, options: FaultOptions = {}) {
    this.#random = random;
    this.options = options;
  }

  fate(from: string, to: string): DeliveryDelays {
    if (!this.reachable(from, to)) return [];
    const { drop = 0, duplicate = 0 } = this.options;
    if (this.#random.next() < drop) return [];
    const fate = [this.#delay()];
    if (this.#random.next() < duplicate) fate.push(this.#delay());
    return fate;
  }

  reachable(from: string, to: string): boolean {
    return !this.#cut.has(pair(from, to));
  }

  /** Drops everything between the two until `heal`. Connections stay open, but silent. */
  partition(a: string, b: string): void {
    this.#cut.add(pair(a, b)).add(pair(b, a));
  }

  heal(): void {
    this.#cut.clear();
  }

  #delay(): number {
    const { delayMs: [min, max] = [0, 0], reorder = 0, reorderMs = 50 } = this.options;
    const late = this.#random.next() < reorder ? this.#random.next() * reorderMs : 0;
    return min + this.#random.next() * (max - min) + late;
  }
}

function pair(from: string, to: string): string {
  return `${from} ${to}`;
}
