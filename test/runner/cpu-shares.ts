import { cpus } from 'node:os';

const busySeconds = (): number => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0) / 1_000;

/**
 * Divides the computer's CPU time equally among the files that are running. The processes of a cluster are detached, so their time is charged to no
 * test process. The figure is exact for a file that has the computer to itself.
 */
export class CpuShares {
  readonly #seconds = new Map<string, number>();
  #counted = busySeconds();

  start(file: string): void {
    this.#count();
    this.#seconds.set(file, 0);
  }

  /** @returns the file's seconds */
  end(file: string): number {
    this.#count();
    const seconds = this.#seconds.get(file) ?? 0;
    this.#seconds.delete(file);
    return seconds;
  }

  #count(): void {
    const busy = busySeconds();
    for (const [file, seconds] of this.#seconds) this.#seconds.set(file, seconds + (busy - this.#counted) / this.#seconds.size);
    this.#counted = busy;
  }
}
