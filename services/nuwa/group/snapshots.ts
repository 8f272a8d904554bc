import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import type { KuafuClient } from '../../kuafu/contract.ts';
import { nuwaService } from '../contract.ts';
import type { ServerId, SnapshotMetadata } from '../core/raft/types.ts';
import type { LoadedSnapshot, Storage } from '../log/port.ts';
import type { WriteQueue } from './disk.ts';

export interface SnapshotsOptions {
  storage: Storage;
  disk: WriteQueue;
  clock: Clock;
  log: Logger;
  appliedIndex: () => number;
  onMade: (mark: SnapshotMetadata) => void;
  /** Called with a fetched snapshot, while disk writes are blocked (`disk.hold`). The callback must call `disk.release`. */
  onFetched: (loaded: LoadedSnapshot) => void;
  onFetchFailed: () => void;
}

/** Delay after a failed snapshot. It usually fails because the disk is full, and every attempt takes space from the log. */
const RETRY_MS = 60_000;
const FETCH_TIMEOUT_MS = 60_000;
/**
 * A leader offers its snapshot with every heartbeat. After a failed download, usually because the disk is full, wait this long before the next
 * one, and double the time after each failure.
 */
const REFETCH_MS_MIN = 250;
const REFETCH_MS_MAX = 60_000;

/** Makes this server's snapshots, one at a time. Fetches one from a peer if this server needs entries that the log no longer has. */
export class Snapshots {
  readonly #options: SnapshotsOptions;
  #making: Promise<SnapshotMetadata> | undefined;
  #fetching = false;
  #notBeforeMs = 0;
  /** Number of failed snapshots since the last successful one. */
  failures = 0;
  /** Number of failed downloads since the last successful one. */
  fetchFailures = 0;
  #makeProblem: string | undefined;
  #failedFetch: { from: ServerId; problem: string; notBeforeMs: number } | undefined;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
  }

  get problems(): string[] {
    const problems: string[] = [];
    if (this.#makeProblem !== undefined) problems.push(`making a snapshot failed ${this.failures} times: ${this.#makeProblem}`);
    if (this.#failedFetch) {
      const { from, problem } = this.#failedFetch;
      problems.push(`this server lags behind, and fetching the snapshot of ${from} failed ${this.fetchFailures} times: ${problem}`);
    }
    return problems;
  }

  newest(): { index: number; term: number; bytes: number } {
    return this.#options.storage.newestSnapshot();
  }

  /** Undefined if the snapshot has been deleted. */
  read(index: number, offset: number, bytes: number): Promise<Buffer | undefined> {
    return this.#options.storage.readSnapshot(index, offset, bytes);
  }

  /** Called regularly. Makes a snapshot if the log is long enough. */
  maybeMake(): void {
    const { storage, clock } = this.#options;
    if (!storage.wantsSnapshot || this.#making || this.#fetching || clock.monotonicMs() < this.#notBeforeMs) return;
    this.make().catch(() => {}); // the error was logged
  }

  /** Makes a snapshot of the current state. Waits for a running one first. */
  async make(): Promise<SnapshotMetadata> {
    const { storage, clock, log, appliedIndex, onMade } = this.#options;
    while (this.#making) await this.#making.catch(() => {});
    const index = appliedIndex();
    const startMs = clock.monotonicMs();
    this.#making = storage.makeSnapshot(index);
    try {
      const mark = await this.#making;
      this.failures = 0;
      this.#makeProblem = undefined;
      log.info({ index, tookMs: Math.round(clock.monotonicMs() - startMs) }, 'nuwa.snapshot.made');
      onMade(mark);
      return mark;
    } catch (error) {
      this.#notBeforeMs = clock.monotonicMs() + RETRY_MS;
      this.failures++;
      this.#makeProblem = messageOf(error);
      log.error({ err: error, index, failures: this.failures, logBytes: storage.logBytes }, 'nuwa.snapshot.failed');
      throw error;
    } finally {
      this.#making = undefined;
    }
  }

  /** Fetches and installs a snapshot up to at least `index` from the server `from`. Called repeatedly while one is needed. */
  fetch(from: ServerId, address: string | undefined, index: number, kuafu: KuafuClient): void {
    if (this.#fetching) return;
    const { clock, log, onFetchFailed } = this.#options;
    // Too early for the next attempt. Meanwhile another leader may still have the entries.
    if (this.#failedFetch?.from === from && clock.monotonicMs() < this.#failedFetch.notBeforeMs) return onFetchFailed();
    this.#fetching = true;
    this.#fetch(from, address, index, kuafu)
      .then(() => {
        this.fetchFailures = 0;
        this.#failedFetch = undefined;
      })
      .catch((error: unknown) => {
        const againMs = Math.min(REFETCH_MS_MAX, REFETCH_MS_MIN * 2 ** Math.min(this.fetchFailures++, 16));
        const problem = messageOf(error);
        this.#failedFetch = { from, problem, notBeforeMs: clock.monotonicMs() + againMs };
        log.warn({ from, index, problem, failures: this.fetchFailures, againMs }, 'nuwa.snapshot.fetch-failed');
        onFetchFailed();
      })
      .finally(() => {
        this.#fetching = false;
      });
  }

  async #fetch(from: ServerId, address: string | undefined, wanted: number, kuafu: KuafuClient): Promise<void> {
    const { storage, disk, clock, log, onFetched } = this.#options;
    if (address === undefined) throw new Error(`the address of ${from} is unknown`);
    const startMs = clock.monotonicMs();
    const peer = kuafu.service(nuwaService, address);
    let { index, bytes } = await peer.snapshot({}, { timeoutMs: FETCH_TIMEOUT_MS });
    if (index < wanted) ({ index, bytes } = await peer.snapshot({ fresh: true }, { timeoutMs: FETCH_TIMEOUT_MS }));
    if (index < wanted) throw new Error(`${from} only has a snapshot up to ${index}, but ${wanted} is needed`);
    log.info({ from, index, bytes }, 'nuwa.snapshot.fetching');
    await this.#making?.catch(() => {});
    // Block disk writes. No log entries arrive during the download, and writes of terms and votes must wait until the new log exists.
    await disk.hold();
    try {
      const read = async (offset: number, length: number): Promise<Buffer> =>
        (await peer.readSnapshot({ index, offset, bytes: length }, { timeoutMs: FETCH_TIMEOUT_MS })).attachment;
      const loaded = await storage.installSnapshot(index, bytes, read);
      log.info({ from, index, bytes, tookMs: Math.round(clock.monotonicMs() - startMs) }, 'nuwa.snapshot.fetched');
      onFetched(loaded);
    } catch (error) {
      disk.release();
      throw error;
    }
  }
}
