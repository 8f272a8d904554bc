import type { Clock } from '../../base/clock.ts';
import type { DiskWrite } from '../core/raft/types.ts';
import type { Storage } from '../log/port.ts';

export interface DiskOptions {
  storage: Storage;
  clock: Clock;
  /** All writes up to this one are on disk; `tookMs`: how long the last batch of writes took. */
  onWritten: (seq: number, tookMs: number) => void;
  /** A write failed. Nothing more is written after that, because it is unknown what is on disk. */
  onFailed: (error: unknown) => void;
}

/**
 * Queues a Nuwa server's writes to its Raft log, which are numbered by `seq`, and writes them in order. Those that arrive during a sync are written
 * with the next one, so the busier the server, the more changes share one sync (group commit).
 */
export class WriteQueue {
  readonly #options: DiskOptions;
  #waiting: DiskWrite[] = [];
  #busy = false;
  #failed = false;
  #issuedSeq = 0;
  #writtenSeq = 0;
  #onIdle: (() => void)[] = [];

  constructor(options: DiskOptions) {
    this.#options = options;
  }

  get issuedSeq(): number {
    return this.#issuedSeq;
  }

  get writtenSeq(): number {
    return this.#writtenSeq;
  }

  write(write: DiskWrite): void {
    this.#waiting.push(write);
    this.#issuedSeq = write.seq;
  }

  /** Called at the end of an event-loop turn, so that all writes of the turn are written together. */
  flush(): void {
    if (this.#busy || this.#failed || this.#waiting.length === 0) return;
    const writes = this.#waiting;
    this.#waiting = [];
    this.#busy = true;
    const { storage, clock, onWritten } = this.#options;
    const startMs = clock.monotonicMs();
    storage.write(writes).then(
      () => {
        this.#becomeIdle();
        this.#writtenSeq = writes.at(-1)!.seq;
        onWritten(this.#writtenSeq, clock.monotonicMs() - startMs);
        this.flush();
      },
      (error: unknown) => {
        this.#failed = true;
        this.#becomeIdle();
        this.#options.onFailed(error);
      },
    );
  }

  /** Resolves when everything accepted so far is written. Then blocks further writes until `release`. */
  async hold(): Promise<void> {
    while (this.#busy || (this.#waiting.length > 0 && !this.#failed)) {
      this.flush();
      await new Promise<void>((resolve) => this.#onIdle.push(resolve));
    }
    this.#busy = true;
  }

  release(): void {
    this.#becomeIdle();
    this.flush();
  }

  #becomeIdle(): void {
    this.#busy = false;
    const waiting = this.#onIdle;
    this.#onIdle = [];
    for (const wake of waiting) wake();
  }
}
