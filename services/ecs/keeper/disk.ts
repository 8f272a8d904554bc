/**
 * The disk of a guest: a `random` file in Pangu.
 *
 * **It never fails a request.** A guest takes an error for a broken disk, and makes its file system read-only. So a request waits, and is repeated until Pangu
 * answers. Each write is on the disks of its replicas before it is confirmed, so opening the file again loses nothing.
 * After an outage, writes wait for a second chunk server rather than go to one alone.
 *
 * **One guest writes.** Pangu admits one writer at a time. But a keeper that was cut off must not open the file again after another guest has changed it. So every
 * keeper first puts itself into the record as `owner`, and checks after each opening that it still is. If so, nobody else can have written.
 */

import { backoffMs } from '../../base/backoff.ts';
import { hasCode, messageOf, unless } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { pause } from '../../base/pause.ts';
import { systemRandom } from '../../base/random.ts';
import type { PanguClient, PanguFile } from '../../pangu/contract.ts';
import { DISK_CHUNK_BYTES, MIB } from '../contract.ts';
import { dataRuns } from '../sparse.ts';

export interface DiskOptions {
  path: string;
  /** A client of its own for each opening. Closing it frees the file, also when the handle can't be closed any more. */
  connect(): PanguClient;
  /** Asks Nuwa. */
  isOwner(): Promise<boolean>;
  onRequest(operation: 'read' | 'write', bytes: number, ms: number): void;
  log: Logger;
}

interface Opening {
  pangu: PanguClient;
  file: Promise<PanguFile>;
}

const RETRY = { firstMs: 20, maxMs: 1_000 };
/** After this time masters close the file in our place, which takes them longer. */
const CLOSE_MS_MAX = 5_000;

export class Disk {
  /** Set while requests fail. */
  wait: { sinceMs: number; why: string } | undefined;
  readonly #options: DiskOptions;
  readonly #ending = new AbortController();
  #opening: Opening | undefined;
  #closed: Promise<unknown> = Promise.resolve();
  #isWriter = false;
  #failing = 0;

  constructor(options: DiskOptions) {
    this.#options = options;
  }

  /** Aborts when the disk is closed, or has another owner. Requests then fail. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  /** Until this is called, the disk can only be read. Resolves when the file is open for writing. */
  async acquire(): Promise<void> {
    this.#isWriter = true;
    this.#drop();
    await this.#use(async () => {});
  }

  /** Lets another keeper open the file. The guest must be paused. */
  async release(): Promise<void> {
    this.#isWriter = false;
    this.#drop();
    await this.#closed;
  }

  close(reason = new Error('the disk is closed')): Promise<void> {
    this.#ending.abort(reason);
    return this.release();
  }

  /** Bytes past the end are zeros. */
  async read(position: number, length: number): Promise<Buffer> {
    const beganMs = performance.now();
    const data = await this.#use((file) => file.read(position, length));
    this.#options.onRequest('read', length, performance.now() - beganMs);
    return data.length === length ? data : Buffer.concat([data], length);
  }

  async write(position: number, data: Buffer): Promise<void> {
    const beganMs = performance.now();
    await this.#use((file) => file.pwrite(position, data));
    this.#options.onRequest('write', data.length, performance.now() - beganMs);
  }

  /** Frees the chunks within the range, and sets the rest of it to zeros: a loop device also uses trim to write zeros. */
  trim(position: number, length: number): Promise<void> {
    const end = position + length;
    return this.#use(async (file) => {
      // Masters of the released version cannot discard.
      const isDiscarded = await file.discard(position, length).then(() => true, unless('Unimplemented'));
      const from = Math.min(end, Math.ceil(position / DISK_CHUNK_BYTES) * DISK_CHUNK_BYTES);
      const to = isDiscarded ? Math.max(from, Math.floor(end / DISK_CHUNK_BYTES) * DISK_CHUNK_BYTES) : from;
      await writeZeros(file, position, from);
      await writeZeros(file, to, end);
    });
  }

  /** Never shrinks it: a restored disk can be newer than its record. @returns its size */
  growTo(bytes: number): Promise<number> {
    return this.#use(async (file, pangu) => {
      const { size } = await pangu.stat(this.#options.path);
      if (size < bytes) await file.truncate(bytes);
      return Math.max(size, bytes);
    });
  }

  /** The clone has all confirmed writes. Does nothing if it exists. Errors: those of Pangu. */
  async cloneTo(to: string): Promise<void> {
    const { pangu, file } = await this.#use(async (file, pangu) => ({ pangu, file }));
    await pangu.clone(file, to, { parents: true }).catch((error) => {
      if (!hasCode(error, 'EEXIST')) throw error;
    });
  }

  async #use<T>(work: (file: PanguFile, pangu: PanguClient) => Promise<T>): Promise<T> {
    let failures = 0;
    try {
      for (;;) {
        this.ended.throwIfAborted();
        const opening = (this.#opening ??= this.#open());
        try {
          return await work(await opening.file, opening.pangu);
        } catch (error) {
          this.ended.throwIfAborted();
          if (++failures === 1) this.#failing++;
          const why = messageOf(error);
          if (why !== this.wait?.why) this.#options.log.warn({ why }, 'disk.waits');
          this.wait = { sinceMs: this.wait?.sinceMs ?? Date.now(), why };
          // Without space, the handle is still good.
          if (this.#opening === opening && !hasCode(error, 'ENOSPC', 'EDQUOT')) this.#drop();
          await pause(backoffMs(failures, systemRandom, RETRY), this.ended);
        }
      }
    } finally {
      if (failures > 0 && --this.#failing === 0) this.wait = undefined;
    }
  }

  #open(): Opening {
    const { path, connect, isOwner } = this.#options;
    const [pangu, isWriter, closed] = [connect(), this.#isWriter, this.#closed];
    const assertOwner = async (): Promise<void> => {
      if (!(await isOwner())) this.#ending.abort(new Error('another keeper has taken over the disk'));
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

  #drop(): void {
    if (!this.#opening) return;
    const { pangu, file } = this.#opening;
    this.#opening = undefined;
    const closed = file.then((open) => open.close()).catch(() => {});
    const late = pause(CLOSE_MS_MAX, new AbortController().signal, { ref: false });
    this.#closed = Promise.race([closed, late]).then(() => {
      // It may wait for Nuwa, and an opening that is still under way leaves its mark there only later.
      void pangu.close();
      void closed.then(() => pangu.close());
    });
  }
}

/** Writes only where there is data, so that no chunk is created for zeros. */
async function writeZeros(file: PanguFile, start: number, end: number): Promise<void> {
  for (let position = start; position < end; position += MIB) {
    const bytes = await file.read(position, Math.min(MIB, end - position));
    await Promise.all(dataRuns(bytes).map(({ at, data }) => file.pwrite(position + at, data.fill(0))));
  }
}
