import type { TracedAttempt } from '../../../infra/operations/job-trace.ts';

/** What the stages of queries have read: all of it, and the largest instance of each stage. A stage takes as long as that instance. */
export class Shares {
  readonly #all = { bytes: 0, records: 0 };
  readonly #largest = { bytes: 0, records: 0 };

  /** @param attempts of one query */
  add(attempts: readonly TracedAttempt[]): this {
    for (const stage of new Set(attempts.map(({ task }) => task))) {
      // An instance can have run twice.
      const reads = new Map(attempts.flatMap(({ task, instance, read }) => (task === stage && read ? [[instance, read] as const] : [])));
      for (const unit of ['bytes', 'records'] as const) {
        const counts = [...reads.values()].map((read) => read[unit]);
        this.#all[unit] += counts.reduce((sum, count) => sum + count, 0);
        this.#largest[unit] += Math.max(0, ...counts);
      }
    }
    return this;
  }

  toString(): string {
    const percent = (unit: 'bytes' | 'records'): string => `${Math.round((100 * this.#largest[unit]) / this.#all[unit])} %`;
    return `the largest instances read ${percent('bytes')} of the bytes and ${percent('records')} of the rows`;
  }
}
