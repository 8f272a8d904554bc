/**
 * The disk of a guest: a random-access file in Pangu.
 *
 * **Requests never fail while the disk is open.** A guest treats an I/O error as a broken disk, and makes its file system read-only. So a request is
 * retried until Pangu answers. Each write is durable on its replicas before it is acknowledged, so reopening the file loses nothing. After an outage,
 * writes wait for a second chunk server rather than go to a single replica.
 *
 * **Writers are fenced.** Pangu admits one writer at a time, but a partitioned keeper must not reopen the file after another keeper has changed it.
 * So every keeper first stores its token as `owner` in the guest's record, and checks after each open that it is still the owner. If so, no other
 * keeper can have written.
 */

import { backoffMs } from '../../base/backoff.ts';
import { hasCode, ignoreCodes, messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import type { PanguClient, PanguFile } from '../../pangu/contract.ts';
import { DISK_CHUNK_BYTES, MIB } from '../contract.ts';
import { dataRuns } from '../sparse.ts';

export interface DiskOptions {
  path: string;
  /** Creates a new Pangu client for each open. Closing the client releases the file, even when the handle cannot be closed. */
  connect(): PanguClient;
  /** Checks in Nuwa that this keeper is still the record's `owner`. */
  isOwner(): Promise<boolean>;
  onRequest(operation: 'read' | 'write', bytes: number, ms: number): void;
  log: Logger;
}

interface OpenAttempt {
  pangu: PanguClient;
  file: Promise<PanguFile>;
}

const RETRY = { firstMs: 20, maxMs: 1_000 };
/** How long to wait for the handle to close. After that the Pangu masters close the file, which takes longer. */
const CLOSE_MS_MAX = 5_000;

export class Disk {
  /** Set while requests are being retried: since when, and the last error. */
  wait: { sinceMs: number; why: string } | undefined;
  readonly #options: DiskOptions;
  readonly #endController = new AbortController();
  #opening: OpenAttempt | undefined;
  #closed: Promise<unknown> = Promise.resolve();
  #isWriter = false;
  #failingRequests = 0;

  constructor(options: DiskOptions) {
    this.#options = options;
  }

  /** Aborts when the disk is closed, or has another owner. Requests then fail. */
  get ended(): AbortSignal {
    return this.#endController.signal;
  }

  /** Makes the disk writable; until then it is read-only. Resolves when the file is open for writing. */
  async acquire(): Promise<void> {
    this.#isWriter = true;
    this.#closeHandle();
    await this.#withRetries(async () => {});
  }

  /** Lets another keeper open the file. The guest must be paused. */
  async release(): Promise<void> {
    this.#isWriter = false;
    this.#closeHandle();
    await this.#closed;
  }

  close(reason = new Error('the disk is closed')): Promise<void> {
    this.#endController.abort(reason);
    return this.release();
  }

  /** Bytes past the end are zeros. */
  async read(position: number, length: number): Promise<Buffer> {
    const beganMs = performance.now();
    const data = await this.#withRetries((file) => file.read(position, length));
    this.#options.onRequest('read', length, performance.now() - beganMs);
    return data.length === length ? data : Buffer.concat([data], length);
  }

  async write(position: number, data: Buffer): Promise<void> {
    const beganMs = performance.now();
    await this.#withRetries((file) => file.pwrite(position, data));
    this.#options.onRequest('write', data.length, performance.now() - beganMs);
  }

  /** Frees the whole chunks within the range, and zeroes the rest of it, because a loop device also uses trim to write zeros. */
  trim(position: number, length: number): Promise<void> {
    const end = position + length;
    return this.#withRetries(async (file) => {
      await file.discard(position, length);
      const from = Math.min(end, Math.ceil(position / DISK_CHUNK_BYTES) * DISK_CHUNK_BYTES);
      const to = Math.max(from, Math.floor(end / DISK_CHUNK_BYTES) * DISK_CHUNK_BYTES);
      await writeZeros(file, position, from);
      await writeZeros(file, to, end);
    });
  }

  /** Never shrinks the disk, because a restored disk can be newer than its record. @returns the resulting size */
  growTo(bytes: number): Promise<number> {
    return this.#withRetries(async (file, pangu) => {
      const { size } = await pangu.stat(this.#options.path);
      if (size < bytes) await file.truncate(bytes);
      return Math.max(size, bytes);
    });
  }

  /** The clone contains all acknowledged writes. Does nothing if `to` exists. Errors: those of Pangu. */
  async cloneTo(to: string): Promise<void> {
    const { pangu, file } = await this.#withRetries(async (file, pangu) => ({ pangu, file }));
    await pangu.clone(file, to, { parents: true }).catch(ignoreCodes('EEXIST'));
  }

  async #withRetries<T>(work: (file: PanguFile, pangu: PanguClient) => Promise<T>): Promise<T> {
    let failures = 0;
    try {
      for (;;) {
        this.ended.throwIfAborted();
        const opening = (this.#opening ??= this.#open());
        try {
          return await work(await opening.file, opening.pangu);
        } catch (error) {
          this.ended.throwIfAborted();
          if (++failures === 1) this.#failingRequests++;
          const why = messageOf(error);
          if (why !== this.wait?.why) this.#options.log.warn({ why }, 'disk.waits');
          this.wait = { sinceMs: this.wait?.sinceMs ?? Date.now(), why };
          // An out-of-space error leaves the handle usable.
          if (this.#opening === opening && !hasCode(error, 'ENOSPC', 'EDQUOT')) this.#closeHandle();
          await pause(backoffMs(failures, systemRandom, RETRY), this.ended);
        }
      }
    } finally {
      if (failures > 0 && --this.#failingRequests === 0) this.wait = undefined;
    }
  }

  #open(): OpenAttempt {
    const { path, connect, isOwner } = this.#options;
    const [pangu, isWriter, closed] = [connect(), this.#isWriter, this.#closed];
    const assertOwner = async (): Promise<void> => {
      if (!(await isOwner())) this.#endController.abort(new Error('another keeper has taken over the disk'));
      this.ended.throwIfAborted();
    };
    const open = async (): Promise<PanguFile> => {
      await closed;
      if (!isWriter) return await pangu.open(path, 'r');
      await assertOwner();
      const file = await pangu.open(path, 'r+', { quorum: true });
      await assertOwner();
      return file;
    };
    return { pangu, file: open() };
  }

  #closeHandle(): void {
    if (!this.#opening) return;
    const { pangu, file } = this.#opening;
    this.#opening = undefined;
    const closed = file.then((open) => open.close()).catch(() => {});
    const timeout = pause(CLOSE_MS_MAX, new AbortController().signal, { ref: false });
    this.#closed = Promise.race([closed, timeout]).then(() => {
      // Not awaited, because closing may wait for Nuwa. Closed twice, because an open that is still in flight registers in Nuwa only later.
      void pangu.close();
      void closed.then(() => pangu.close());
    });
  }
}

/** Zeroes a range. Overwrites only bytes that are not zero yet, so that no chunk is created just to hold zeros. */
async function writeZeros(file: PanguFile, start: number, end: number): Promise<void> {
  for (let position = start; position < end; position += MIB) {
    const bytes = await file.read(position, Math.min(MIB, end - position));
    await Promise.all(dataRuns(bytes).map(({ at, data }) => file.pwrite(position + at, data.fill(0))));
  }
}
