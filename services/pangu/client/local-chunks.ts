import { hasCode, messageOf } from '../../base/errors.ts';
import type { LocatedChunk, Replica } from '../master-contract.ts';
import type { ClientContext } from './context.ts';
import { LocalChunk } from './local-chunk.ts';

/** Smallest chunk that is read directly. Getting the path and opening the file costs a few reads, too much for a small chunk that is read once. */
const CHUNK_BYTES_MIN = 512 * 1024;
const OPEN_MAX = 64;
/** Idle files are closed after this time, because a deleted chunk uses disk space as long as its file is open. */
const IDLE_MS = 10_000;
/** How long direct reads stay off after a file was not readable, because it belongs to another user or host. */
const REFUSED_MS = 60_000;
/** A chunk server has a chunk's path in memory. If it does not return the path this quickly, the chunk is read through the server. */
const PATH_TIMEOUT_MS = 250;

type Dependencies = Pick<ClientContext, 'node' | 'clock' | 'log' | 'chunkServerAt'>;

interface Entry {
  /** Undefined: the chunk cannot be read directly. */
  readonly opened: Promise<LocalChunk | undefined>;
  usedAtMs: number;
}

/** Short-circuit reads: a client reads chunks directly from its own node's disk. If that fails for any reason, it reads from the chunk server. */
export class LocalChunks {
  readonly #dependencies: Dependencies;
  /** The open chunks, in order of last use. */
  readonly #entries = new Map<string, Entry>();
  #refusedUntilMs = Number.NEGATIVE_INFINITY;
  #sweeping = false;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /** Returns undefined if the caller must read from a chunk server. */
  async read(chunk: LocatedChunk, offset: number, length: number): Promise<Buffer | undefined> {
    const replica = this.#ownReplica(chunk);
    if (!replica) return undefined;
    const entry = this.#entryOf(chunk, replica);
    try {
      return await (await entry.opened)?.read(offset, length);
    } catch (error) {
      // The read falls back to the chunk server, which checks the chunk too and reports any damage.
      this.#dependencies.log.debug({ chunk: chunk.chunk, error: messageOf(error) }, 'read.local.failed');
      this.#drop(chunk.chunk, entry);
      this.#refusedUntilMs = this.#dependencies.clock.monotonicMs() + IDLE_MS;
      return undefined;
    }
  }

  close(): void {
    for (const [chunk, entry] of this.#entries) this.#drop(chunk, entry);
  }

  #ownReplica({ open, length, replicas }: LocatedChunk): Required<Pick<Replica, 'node' | 'address'>> | undefined {
    const { node: own, clock } = this.#dependencies;
    if (own === undefined || open || length < CHUNK_BYTES_MIN || clock.monotonicMs() < this.#refusedUntilMs) return undefined;
    for (const { node, address } of replicas) if (node === own && address !== undefined) return { node, address };
    return undefined;
  }

  #entryOf(chunk: LocatedChunk, replica: { node: string; address: string }): Entry {
    const usedAtMs = this.#dependencies.clock.monotonicMs();
    const known = this.#entries.get(chunk.chunk);
    const entry = known ?? { opened: this.#open(chunk, replica), usedAtMs };
    entry.usedAtMs = usedAtMs;
    this.#entries.delete(chunk.chunk);
    this.#entries.set(chunk.chunk, entry);
    for (const [oldest, old] of this.#entries) {
      if (this.#entries.size <= OPEN_MAX) break;
      this.#drop(oldest, old);
    }
    if (!this.#sweeping) void this.#sweep();
    return entry;
  }

  async #open({ chunk, ticket }: LocatedChunk, { node, address }: { node: string; address: string }): Promise<LocalChunk | undefined> {
    const { chunkServerAt, clock, log } = this.#dependencies;
    try {
      const { place: location } = await chunkServerAt(address).localPath({ node, chunk, ticket }, { timeoutMs: PATH_TIMEOUT_MS });
      return location && (await LocalChunk.open(location.path, chunk, location.dataOffset));
    } catch (error) {
      log.debug({ chunk, node, error: messageOf(error) }, 'read.local.refused');
      // Pause direct reads only briefly if the server was merely down or busy.
      const forMs = hasCode(error, 'DiskFailed', 'BadChecksum', 'NoTicket') ? REFUSED_MS : IDLE_MS;
      this.#refusedUntilMs = clock.monotonicMs() + forMs;
      return undefined;
    }
  }

  #drop(chunk: string, entry: Entry): void {
    if (this.#entries.get(chunk) === entry) this.#entries.delete(chunk);
    void entry.opened.then((file) => file?.close());
  }

  /** Closes idle files; runs while any are open. */
  async #sweep(): Promise<void> {
    const { clock } = this.#dependencies;
    this.#sweeping = true;
    while (this.#entries.size > 0) {
      await clock.sleep(IDLE_MS, undefined, { ref: false });
      const idleSinceMs = clock.monotonicMs() - IDLE_MS;
      for (const [chunk, entry] of this.#entries) if (entry.usedAtMs <= idleSinceMs) this.#drop(chunk, entry);
    }
    this.#sweeping = false;
  }
}
