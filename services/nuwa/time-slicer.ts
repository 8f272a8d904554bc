/**
 * Fair time slicing of client work. A server does everything on one event loop: messages from peers, ticks and disk syncs have to wait while requests
 * are read and answers are written. Forty clients that each send four thousand small requests at once, which is allowed, would keep it busy for more
 * than a second, and a leader that is silent for so long is replaced.
 *
 * So clients get a limited share of each turn of the event loop. Work within this share, which is almost everything, is done at once. When the share
 * is used up, further workers wait in a queue, and each gets a short slice in the next turns, in order. Between turns the loop handles peers and the
 * clock. So a heavy client delays itself, and a light one waits for at most one slice of each of the others.
 *
 * Invariants: 1. a worker is in the queue at most once, and a turn is scheduled as long as the queue is not empty; 2. no worker runs beyond the share
 * of a turn, except for the single step that each always gets.
 */
export interface SlicedWorker {
  /** Works until `untilMs`, but at least one step. @returns whether there is more to do */
  work(untilMs: number): boolean;
}

/** The clients' share of each turn of the event loop. It also limits the size of a batch of changes. Ten times as much would delay heartbeats. */
const SHARE_MS = 10;
/** One worker's slice: enough for a hundred small requests. Shorter slices would cause more overhead than work. */
const SLICE_MS = 0.5;

export interface TimeSlicerOptions {
  /** @default performance.now */
  nowMs?: () => number;
  /** Runs a function in the next turn of the event loop. @default setImmediate */
  nextTurn?: (run: () => void) => void;
  /** @default 10 */
  shareMs?: number;
  /** @default 0.5 */
  sliceMs?: number;
}

export class TimeSlicer {
  readonly #nowMs: () => number;
  readonly #nextTurn: (run: () => void) => void;
  readonly #shareMs: number;
  readonly #sliceMs: number;
  readonly #queue = new Set<SlicedWorker>();
  #usedMs = 0;
  #turnDue = false;
  #working: SlicedWorker | undefined;

  constructor(options: TimeSlicerOptions = {}) {
    this.#nowMs = options.nowMs ?? (() => performance.now());
    this.#nextTurn = options.nextTurn ?? ((run) => void setImmediate(run));
    this.#shareMs = options.shareMs ?? SHARE_MS;
    this.#sliceMs = options.sliceMs ?? SLICE_MS;
  }

  get waiting(): number {
    return this.#queue.size;
  }

  has(worker: SlicedWorker): boolean {
    return this.#queue.has(worker);
  }

  /** Runs the worker now, or queues it. */
  schedule(worker: SlicedWorker): void {
    if (this.#queue.has(worker)) return;
    this.#planTurn();
    // Work can create more work, for itself or for others. Queue it instead of nesting it.
    if (this.#working || this.#queue.size > 0 || this.#usedMs >= this.#shareMs) this.#queue.add(worker);
    else this.#runSlice(worker);
  }

  forget(worker: SlicedWorker): void {
    this.#queue.delete(worker);
  }

  #runSlice(worker: SlicedWorker): void {
    const startMs = this.#nowMs();
    this.#working = worker;
    let more = false;
    try {
      more = worker.work(startMs + Math.min(this.#sliceMs, this.#shareMs - this.#usedMs));
    } finally {
      this.#working = undefined;
      this.#usedMs += this.#nowMs() - startMs;
    }
    if (more) this.#queue.add(worker);
  }

  #planTurn(): void {
    if (this.#turnDue) return;
    this.#turnDue = true;
    this.#nextTurn(() => {
      this.#turnDue = false;
      this.#usedMs = 0;
      this.#runQueued();
      // Work that arrives later in this turn of the event loop counts towards the same share.
      if (this.#queue.size > 0 || this.#usedMs > 0) this.#planTurn();
    });
  }

  #runQueued(): void {
    for (const worker of this.#queue) {
      if (this.#usedMs >= this.#shareMs) return;
      this.#queue.delete(worker);
      this.#runSlice(worker);
    }
  }
}
