/**
 * The memory of a task's containers. When an attempt runs out of it, the later attempts of that TaskMaster get twice as much, up to a limit. All its
 * containers grow, because FuxiMaster grants one size per request, and because the other instances probably need as much.
 */

/** Three doublings, one for each retry of the default `maxAttempts`. */
const GROWTH_DEFAULT = 8;

export class TaskMemory {
  #currentMiB: number;
  /** The last size that FuxiMaster could grant. */
  #confirmedMiB: number;
  #maxMiB: number;
  #declaredMiB: number | undefined;
  /** The task has started with more than its document declares, and could not get it. */
  hasFallenBack = false;

  constructor(initialMiB: number, maxMiB = GROWTH_DEFAULT * initialMiB, declaredMiB?: number) {
    this.#declaredMiB = declaredMiB;
    this.#currentMiB = this.#confirmedMiB = initialMiB;
    this.#maxMiB = maxMiB;
  }

  get currentMiB(): number {
    return this.#currentMiB;
  }

  /** Doubles the memory after an attempt with `usedMiB` ran out of it. @returns false if it has grown since then, or is at its limit */
  grow(usedMiB: number): boolean {
    if (usedMiB < this.currentMiB || this.currentMiB >= this.#maxMiB) return false;
    this.#currentMiB = Math.min(2 * this.currentMiB, this.#maxMiB);
    return true;
  }

  /** Call when a container of the current size is granted. From then on the task waits for such a node, which may only be restarting. */
  confirm(): void {
    this.#confirmedMiB = this.#currentMiB;
  }

  /** No node is that large: takes back an unconfirmed growth for good, or else falls back to the document's size. @returns false if neither applies */
  shrink(): boolean {
    if (this.#currentMiB !== this.#confirmedMiB) this.#currentMiB = this.#maxMiB = this.#confirmedMiB;
    else if (this.#declaredMiB === undefined || this.hasFallenBack) return false;
    else {
      this.#currentMiB = this.#confirmedMiB = this.#declaredMiB;
      this.hasFallenBack = true;
    }
    return true;
  }
}
