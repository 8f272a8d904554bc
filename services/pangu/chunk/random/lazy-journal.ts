import { ChunkError } from '../../chunk-contract.ts';
import type { Journal } from './journal.ts';

/**
 * Opens the write-ahead journal for chunks of random-access files on demand. Only `begin` opens it for the first time; `get` fails before that. After
 * a temporary failure, such as a full disk, the next caller tries again. A damaged journal is not reopened; its files are kept for inspection.
 */
export class LazyJournal {
  readonly #open: () => Promise<Journal>;
  #journal: Promise<Journal> | undefined;
  #retry = false;

  constructor(open: () => Promise<Journal>) {
    this.#open = open;
  }

  get isStarted(): boolean {
    return this.#journal !== undefined;
  }

  begin(): Promise<Journal> {
    if (this.#journal && !this.#retry) return this.#journal;
    this.#retry = false;
    const opening = this.#open();
    opening.catch((error: unknown) => {
      this.#retry = !(error instanceof ChunkError && error.code === 'BadChecksum');
    });
    this.#journal = opening;
    return opening;
  }

  /** Bytes used in the open journal; 0 if there is none. */
  async usedBytes(): Promise<number> {
    return this.#journal ? this.#journal.then(({ usedBytes }) => usedBytes).catch(() => 0) : 0;
  }

  /** Errors: NoChunk (there is no journal, and therefore no chunk), or the error from opening the journal. */
  get(): Promise<Journal> {
    if (this.#journal) return this.begin();
    return Promise.reject(new ChunkError('NoChunk', 'there are no chunks of random files on this server'));
  }
}
