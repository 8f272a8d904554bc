/**
 * The memory of a task's containers. When an attempt runs out of it, the later attempts of that TaskMaster get twice as much, up to a limit. All its
 * containers grow, because FuxiMaster grants one size per request, and because the other instances probably need as much.
 */

/** Three doublings, one for each retry of the default `maxAttempts`. */
const GROWTH_DEFAULT = 8;

export class TaskMemory {
  #sizes: number[];
  #maxMiB: number;

  constructor(initialMiB: number, maxMiB = GROWTH_DEFAULT * initialMiB) {
    this.#sizes = [initialMiB];
    this.#maxMiB = maxMiB;
  }

  get currentMiB(): number {
    return this.#sizes.at(-1)!;
  }

  /** Doubles the memory after an attempt with `usedMiB` ran out of it. @returns false if it has grown since then, or is at its limit */
  grow(usedMiB: number): boolean {
    if (usedMiB < this.currentMiB || this.currentMiB >= this.#maxMiB) return false;
    this.#sizes.push(Math.min(2 * this.currentMiB, this.#maxMiB));
    return true;
  }

  /** Takes back the last growth for good, because no node is that large. @returns false if the memory has not grown */
  shrink(): boolean {
    if (this.#sizes.length === 1) return false;
    this.#sizes.pop();
    this.#maxMiB = this.currentMiB;
    return true;
  }
}
