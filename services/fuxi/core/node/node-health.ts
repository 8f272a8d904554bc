/** Tubo's check of whether its node should get new work. Running attempts continue on an unhealthy node. */
import { spaceForScratch } from '../../../base/disk-reserve.ts';

/** A node gets no work for `COOLDOWN_MS` after this many consecutive failed attempts. They must span several jobs: one job may be broken. */
const FAILURES_MIN = 10;
const FAILING_JOBS_MIN = 3;
const COOLDOWN_MS = 60_000;
/** Small writes normally take a few milliseconds, and a few hundred on a busy disk. */
const SLOW_WRITE_MS = 5_000;
const SLOW_WRITES_MIN = 3;
/** Program packages, logs and the temporary files of sorting need space. */
const FREE_BYTES_MIN = 256 << 20;

export class NodeHealth {
  #failedJobs: string[] = [];
  #cooldownUntilMs = 0;
  #slowWrites: number[] = [];
  #disk = { freeBytes: Number.POSITIVE_INFINITY, totalBytes: 0 };

  /** Records the outcome of an attempt that was not killed. */
  recordOutcome(job: string, isOk: boolean, nowMs: number): void {
    if (isOk) this.#failedJobs = [];
    else this.#failedJobs = [...this.#failedJobs, job].slice(-FAILURES_MIN);
    if (this.#failedJobs.length < FAILURES_MIN || new Set(this.#failedJobs).size < FAILING_JOBS_MIN) return;
    this.#cooldownUntilMs = nowMs + COOLDOWN_MS;
    this.#failedJobs = [];
  }

  /** Records the duration of a small probe write; Infinity if it failed. */
  wrote(ms: number, freeBytes: number, totalBytes = 0): void {
    this.#slowWrites = ms >= SLOW_WRITE_MS ? [...this.#slowWrites, ms].slice(-SLOW_WRITES_MIN) : [];
    this.#disk = { freeBytes, totalBytes };
  }

  /** Whether the node has a problem other than low disk space. */
  isSick(nowMs: number): boolean {
    return nowMs < this.#cooldownUntilMs || this.#slowWrites.length >= SLOW_WRITES_MIN;
  }

  /** Explains to operators why the node gets no new work; undefined if it is healthy. */
  problem(nowMs: number): string | undefined {
    if (nowMs < this.#cooldownUntilMs) return `the last ${FAILURES_MIN} attempts on it failed, of at least ${FAILING_JOBS_MIN} jobs`;
    const { freeBytes } = this.#disk;
    if (freeBytes < FREE_BYTES_MIN || spaceForScratch(this.#disk) < 0)
      return `its disk has only ${Math.floor(freeBytes / 2 ** 20)} MiB free`;
    if (this.#slowWrites.length < SLOW_WRITES_MIN) return undefined;
    const fastest = Math.min(...this.#slowWrites);
    return fastest === Number.POSITIVE_INFINITY ? 'its disk fails' : `its disk takes ${(fastest / 1_000).toFixed(1)} s for a small write`;
  }
}
