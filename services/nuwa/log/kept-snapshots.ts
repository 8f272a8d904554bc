import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import type { FileSystem } from './file-system.ts';
import { type SnapshotName, snapshotFile } from './files.ts';

const KEPT_MS = 60_000;

export interface KeptOptions {
  dir: string;
  files: FileSystem;
  clock: Clock;
  log: Logger;
  /** Aborts when the storage is closed. Remaining snapshots are then removed at the next start. */
  closing: AbortSignal;
}

/**
 * A Nuwa server's snapshots that were replaced by a newer one. One that nobody reads is deleted at once, because it can be as large as the tree. One
 * that was read recently, by a server that catches up or for a backup, is kept for another minute.
 */
export class KeptSnapshots {
  readonly #options: KeptOptions;
  readonly #kept = new Set<SnapshotName>();
  readonly #readAtMs = new Map<number, number>();

  constructor(options: KeptOptions) {
    this.#options = options;
  }

  find(index: number): SnapshotName | undefined {
    return [...this.#kept].find((name) => name.index === index);
  }

  noteRead(index: number): void {
    this.#readAtMs.set(index, this.#options.clock.monotonicMs());
  }

  /** Called when a newer snapshot is durable. */
  async replaced(name: SnapshotName): Promise<void> {
    const { clock, closing } = this.#options;
    const nowMs = clock.monotonicMs();
    const wasReadRecently = nowMs - (this.#readAtMs.get(name.index) ?? Number.NEGATIVE_INFINITY) < KEPT_MS;
    if (!wasReadRecently) return await this.#remove(name);
    this.#kept.add(name);
    clock.sleep(KEPT_MS, closing, { ref: false }).then(
      () => this.#remove(name),
      () => {},
    );
  }

  async #remove(name: SnapshotName): Promise<void> {
    const { dir, files, log } = this.#options;
    this.#kept.delete(name);
    this.#readAtMs.delete(name.index);
    const file = snapshotFile(name);
    // If it cannot be removed now, that is done at the next start.
    await files.remove(join(dir, file)).catch((error: unknown) => log.warn({ err: error, file }, 'nuwa.log.not-removed'));
  }
}
