import { DayuError } from '../contract.ts';

/** Runs requests for one application, one at a time. A new request cancels the running one at once, and waits until that has stopped. */
export class RequestQueue {
  readonly #application: string;
  #last: { abort(reason: unknown): void; ended: Promise<unknown> } | undefined;

  constructor(application: string) {
    this.#application = application;
  }

  /** Errors: those of `work`, Superseded, the signal's reason. */
  async run<T>(signal: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const own = new AbortController();
    const stopSignal = AbortSignal.any([signal, own.signal]);
    const previous = this.#last;
    previous?.abort(new DayuError('Superseded', `it was replaced by a newer request for ${this.#application}`));
    const running = (previous?.ended ?? Promise.resolve()).then(() => {
      stopSignal.throwIfAborted();
      return work(stopSignal);
    });
    this.#last = { abort: (reason) => own.abort(reason), ended: running.catch(() => {}) };
    return await running;
  }

  async abort(reason: unknown): Promise<void> {
    this.#last?.abort(reason);
    await this.#last?.ended;
  }
}
