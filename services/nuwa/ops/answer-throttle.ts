const ANSWERS_PER_TURN = 256;

/**
 * Limits how many calls a Nuwa server answers per turn of the event loop. Up to a hundred thousand reads may become ready at once, and sending all
 * their replies would take a second, in which no Raft heartbeat is sent. So further answers wait for the next turns, in order, and peer messages and
 * ticks are handled in between. A delayed answer shows a newer state, which is just as correct.
 */
export class AnswerThrottle {
  readonly #nextTurn: (run: () => void) => void;
  readonly #perTurn: number;
  #waiting: (() => void)[] = [];
  #head = 0;
  #answeredThisTurn = 0;
  #isTurnPlanned = false;

  constructor(options: { nextTurn?: (run: () => void) => void; perTurn?: number } = {}) {
    this.#nextTurn = options.nextTurn ?? ((run) => void setImmediate(run));
    this.#perTurn = options.perTurn ?? ANSWERS_PER_TURN;
  }

  get waiting(): number {
    return this.#waiting.length - this.#head;
  }

  /** Runs `answer` now, or in a later turn. */
  schedule(answer: () => void): void {
    if (!this.#isTurnPlanned) this.#planTurn();
    if (this.waiting > 0 || this.#answeredThisTurn >= this.#perTurn) this.#waiting.push(answer);
    else {
      this.#answeredThisTurn++;
      answer();
    }
  }

  #planTurn(): void {
    this.#isTurnPlanned = true;
    this.#nextTurn(() => {
      this.#isTurnPlanned = false;
      this.#answeredThisTurn = 0;
      if (this.waiting === 0) return;
      this.#planTurn();
      const end = Math.min(this.#waiting.length, this.#head + this.#perTurn);
      this.#answeredThisTurn = end - this.#head;
      while (this.#head < end) this.#waiting[this.#head++]!();
      // Remove finished answers when they are half of the list. Otherwise a list that never gets empty would grow forever.
      if (this.#head < this.#waiting.length - this.#head) return;
      this.#waiting = this.#waiting.slice(this.#head);
      this.#head = 0;
    });
  }
}
