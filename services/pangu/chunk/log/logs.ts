import type { ServiceClient } from '../../../kuafu/contract.ts';
import { ChunkError, type ChunkServerContract, type LogMark } from '../../chunk-contract.ts';
import { marksOf } from '../../core/log-frame.ts';
import type { ChunkFile } from '../chunk-file.ts';
import type { ChunkStore } from '../chunk-store.ts';
import { LogChunk } from './log-chunk.ts';
import { LogPrimary } from './log-primary.ts';

interface OpenLogChunk {
  readonly chunk: LogChunk;
  primary: LogPrimary | undefined;
  /** Releases the chunk's file. */
  readonly release: () => void;
}

/**
 * Part of the reply to `seal`: the last append call of each writer (`marks`), the length up to which records are known to be acknowledged, and
 * whether this replica is `certain` to have lost none of them.
 */
export interface LogRecords {
  readonly marks: LogMark[];
  readonly settledLength: number;
  readonly certain: boolean;
}

/** The chunks of log files that are growing on this chunk server, as primary (`lead`) or secondary (`use`). Each is kept open until it is sealed. */
export class OpenLogChunks {
  readonly #store: ChunkStore;
  readonly #chunkServerAt: (address: string) => ServiceClient<ChunkServerContract>;
  readonly #confirm: (chunk: string, length: number) => Promise<boolean>;
  readonly #open = new Map<string, Promise<OpenLogChunk>>();

  /** `confirm`: asks a master whether a log may continue in a chunk, and reports its length. */
  constructor(
    store: ChunkStore,
    chunkServerAt: (address: string) => ServiceClient<ChunkServerContract>,
    confirm: (chunk: string, length: number) => Promise<boolean>,
  ) {
    this.#store = store;
    this.#chunkServerAt = chunkServerAt;
    this.#confirm = confirm;
  }

  /** `mayCreate`: create the chunk if it does not exist. Errors: Sealed, Draining, NoSpace, DiskFailed. */
  async use(chunk: string, capacityBytes: number, mayCreate: boolean): Promise<LogChunk> {
    return (await this.#find(chunk, capacityBytes, mayCreate)).chunk;
  }

  async lead(
    chunk: string,
    capacityBytes: number,
    mayCreate: boolean,
    others: readonly { node: string; address: string }[],
    lengthMax?: number,
  ): Promise<LogPrimary> {
    const open = await this.#find(chunk, capacityBytes, mayCreate);
    open.primary ??= new LogPrimary(
      open.chunk,
      others.map(({ node, address }) => ({ node, server: this.#chunkServerAt(address) })),
      (length) => this.#confirm(chunk, length),
      lengthMax,
    );
    return open.primary;
  }

  /** The number of acknowledged bytes. Only the chunk's primary knows it, so any other server returns undefined. */
  async acknowledgedLength(chunk: string): Promise<number | undefined> {
    return (await this.#open.get(chunk)?.catch(() => undefined))?.primary?.acknowledgedLength;
  }

  /** Returns undefined if the chunk does not belong to a log. */
  async recordsOf(file: ChunkFile): Promise<LogRecords | undefined> {
    const open = await this.#open.get(file.chunk)?.catch(() => undefined);
    if (open?.chunk.file === file) {
      const marks = [...open.chunk.marks].map(([writer, mark]) => ({ writer, ...mark }));
      return { marks: marks.filter(({ offset }) => offset < file.length), settledLength: open.chunk.settledLength, certain: true };
    }
    if (!(await file.log.exists())) return undefined;
    const frames = await file.log.read();
    // Frames (the index entries of batches) beyond the file's length mean that this replica once had more bytes.
    const certain = file.completeness !== 'cut' && !file.log.extendsBeyond(frames, file.length);
    return { marks: marksOf(frames, file.length), settledLength: frames.at(-1)?.offset ?? 0, certain };
  }

  async release(chunk: string): Promise<void> {
    const open = this.#open.get(chunk);
    this.#open.delete(chunk);
    await open?.then(
      ({ release }) => release(),
      () => {},
    );
  }

  #find(chunk: string, capacityBytes: number, mayCreate: boolean): Promise<OpenLogChunk> {
    let open = this.#open.get(chunk);
    if (!open) {
      open = this.#begin(chunk, capacityBytes, mayCreate);
      this.#open.set(chunk, open);
      open.catch(() => {
        if (this.#open.get(chunk) === open) this.#open.delete(chunk);
      });
    }
    return open;
  }

  #begin(chunk: string, capacityBytes: number, mayCreate: boolean): Promise<OpenLogChunk> {
    return new Promise((resolve, reject) => {
      const hold = (file: ChunkFile): Promise<void> =>
        new Promise((release, refuse) => {
          try {
            resolve({ chunk: new LogChunk(file), primary: undefined, release });
          } catch (error) {
            refuse(error);
          }
        });
      const held = mayCreate ? this.#store.useOrCreate(chunk, capacityBytes, true, hold) : this.#store.use(chunk, hold);
      held.catch((error) => {
        const draining = !mayCreate && error instanceof ChunkError && error.code === 'NoChunk';
        reject(draining ? new ChunkError('Draining', 'this server is being drained and takes no new chunks', { cause: error }) : error);
      });
    });
  }
}
