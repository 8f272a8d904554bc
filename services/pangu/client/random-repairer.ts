import { messageOf } from '../../base/errors.ts';
import type { ClientContext } from './context.ts';
import type { RandomChunkWriter } from './random-chunk.ts';

/** Interval between checks for under-replicated chunks, and the shorter interval while there are some. */
const CHECK_MS = 5_000;
const REPAIR_MS = 2_000;
/** Enough to copy a chunk of 1 GiB between busy disks. */
const REPAIR_TIMEOUT_MS = 150_000;

interface RepairedFile {
  readonly context: ClientContext;
  readonly file: string;
  epoch(): number;
  chunk(index: number): RandomChunkWriter;
  /** Runs `work` with writes to the chunk blocked. */
  hold<T>(index: number, work: () => Promise<T>): Promise<T>;
}

/**
 * Creates missing replicas for chunks of a random-access file that is open for writing, including chunks that this writer has not used. Masters do
 * not repair such a file on their own while it is open.
 */
export class RandomRepairer {
  readonly #owner: RepairedFile;
  #timer: NodeJS.Timeout | undefined;
  #dueAtMs = 0;
  #stopped = false;

  constructor(owner: RepairedFile) {
    this.#owner = owner;
    this.#schedule(CHECK_MS);
  }

  soon(): void {
    if (this.#dueAtMs > performance.now() + REPAIR_MS) this.#schedule(REPAIR_MS);
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  #schedule(ms: number): void {
    if (this.#stopped) return;
    clearTimeout(this.#timer);
    this.#dueAtMs = performance.now() + ms;
    this.#timer = setTimeout(async () => {
      // A due time of 0 keeps `soon` from scheduling a second round while this one runs.
      this.#dueAtMs = 0;
      const more = await this.#repairAll().catch((error) => {
        this.#owner.context.log.warn({ file: this.#owner.file, error: messageOf(error) }, 'random.not-mended');
        return true;
      });
      this.#schedule(more ? REPAIR_MS : CHECK_MS);
    }, ms).unref();
  }

  /** Repairs the under-replicated chunks that `randomShort` lists. Returns whether there may be more to do. */
  async #repairAll(): Promise<boolean> {
    const { indexes } = await this.#owner.context.masters.randomShort({ file: this.#owner.file });
    for (const index of indexes) {
      if (this.#stopped) return false;
      await this.#repair(index);
    }
    return indexes.length > 0;
  }

  /** Adds one replica in two calls: the first copies the chunk while writes continue, the second blocks them and copies the last changes. */
  async #repair(index: number): Promise<void> {
    const { context, file, epoch } = this.#owner;
    // Block writes while the location (`place`) is looked up: a truncation raises the lease's epoch, and a request with the old epoch would fail as
    // if the lease were lost.
    const { chunk, place } = await this.#owner.hold(index, async () => {
      const chunk = this.#owner.chunk(index);
      return { chunk, place: await chunk.location() };
    });
    const { chunk: id, version } = place;
    const requestRepair = (version: number, target?: string) =>
      context.masters.randomMend(
        { file, chunk: id, epoch: epoch(), version, stamp: chunk.stamp, target },
        { timeoutMs: REPAIR_TIMEOUT_MS },
      );
    const { target } = await requestRepair(version);
    if (target === undefined) return;
    await this.#owner.hold(index, async () => {
      if (this.#owner.chunk(index) !== chunk) return; // the chunk was truncated or discarded
      const reply = await requestRepair((await chunk.location()).version, target);
      if (reply.place) chunk.moveTo(reply.place);
    });
  }
}
