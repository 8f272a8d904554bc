import type { Clock } from '../../base/clock.ts';
import { hasCode, messageOf } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import type { CallOptions, ServiceClient } from '../../kuafu/contract.ts';
import { ChunkError, type ChunkServerContract } from '../chunk-contract.ts';
import { BLOCK_BYTES, PanguError } from '../contract.ts';
import { cutAtBlocks, findMismatch } from '../core/blocks.ts';
import type { NodeFailures } from '../core/node-failures.ts';
import { orderReplicas } from '../core/replica-order.ts';
import type { FileKind } from '../core/states.ts';
import { crc } from '../crc.ts';
import type { Replica } from '../master-contract.ts';
import type { Masters } from './masters.ts';

/** Shared by all chunks that a backup reads. */
export interface SourceContext {
  readonly masters: Masters;
  chunkServerAt(address: string): ServiceClient<ChunkServerContract>;
  readonly clock: Clock;
  readonly random: Random;
  readonly failures: NodeFailures;
  /** Chunk servers that stayed down for a whole retry period; later reads do not wait for them. */
  readonly absent: Set<string>;
  readonly signal: AbortSignal;
}

type Call<T> = (
  server: ServiceClient<ChunkServerContract>,
  target: { node: string; chunk: string; ticket: string | undefined; version: number; stampMin: number },
  options: CallOptions,
) => Promise<T>;

/** Backup reads yield to other requests. */
const OPTIONS = { timeoutMs: 10_000, priority: 'low' } as const;
/** How long to retry while servers are down: enough for a restart. */
const RETRY_TIMEOUT_MS = 10_000;
const PAUSE_MS = 500;

/** Reads one chunk for a backup, from whichever of its servers answers. A master supplies their addresses and a ticket (permission to read). */
export class ChunkSource {
  readonly #context: SourceContext;
  readonly #chunk: string;
  #kind: FileKind;
  #replicas: Replica[] = [];
  #ticket: string | undefined;
  #stamp = 0;
  /** The chunk's length according to the masters; undefined if the file was removed. */
  length: number | undefined;
  version = 0;

  private constructor(context: SourceContext, chunk: string, kind: FileKind) {
    this.#context = context;
    this.#chunk = chunk;
    this.#kind = kind;
  }

  /** Errors: ENOENT, EIO. */
  static async find(context: SourceContext, chunk: string, kind: FileKind): Promise<ChunkSource> {
    const source = new ChunkSource(context, chunk, kind);
    await source.#locate();
    return source;
  }

  /** Reads a range. The server verifies each block's checksum, and so does this client. Errors: EIO. */
  async read(offset: number, length: number): Promise<Uint8Array> {
    try {
      return await this.callAnyReplica(async (server, { node, chunk, ticket }, options) => {
        const { body, attachment } = await server.read({ node, chunk, offset, length, ticket }, options);
        if (attachment.length !== length || findMismatch(attachment, offset, body.crcs, crc) >= 0)
          throw new ChunkError('BadChecksum', `bytes of chunk ${chunk} from ${node} do not match their checksums`, { details: { offset } });
        return attachment;
      });
    } catch (error) {
      // A block that is damaged on one server may be valid on another, so read the two halves of the range separately.
      if (length <= BLOCK_BYTES || !(error instanceof PanguError) || !hasCode(error.cause, 'BadChecksum')) throw error;
      const pieces = cutAtBlocks(offset, length);
      const { start } = pieces[Math.ceil(pieces.length / 2)]!;
      return Buffer.concat([await this.read(offset, start), await this.read(offset + start, length - start)]);
    }
  }

  /** Tries the call on each replica in turn and returns the first successful answer. Errors: EIO, with the last server's error as its cause. */
  async callAnyReplica<T>(call: Call<T>): Promise<T> {
    const { clock, signal, absent, failures } = this.#context;
    const giveUpAtMs = clock.monotonicMs() + RETRY_TIMEOUT_MS;
    for (let round = 1; ; round++) {
      let cause: unknown = new Error('none of its servers is up');
      const unreachable = new Set<string>();
      for (const { node, address } of this.#ordered()) {
        if (address === undefined) {
          unreachable.add(node);
          continue;
        }
        const target = { node, chunk: this.#chunk, ticket: this.#ticket, version: this.version, stampMin: this.#stamp };
        try {
          const answer = await call(this.#context.chunkServerAt(address), target, { ...OPTIONS, signal });
          absent.delete(node);
          return answer;
        } catch (error) {
          signal.throwIfAborted();
          cause = error;
          if (error instanceof ChunkError) continue;
          unreachable.add(node);
          failures.note(node, clock.monotonicMs());
        }
      }
      // Always try a second time with new locations from the masters. Try more often only while a server may come back.
      const mayRecover = [...unreachable].some((node) => !absent.has(node)) && clock.monotonicMs() < giveUpAtMs;
      if (round > 1 && !mayRecover) {
        for (const node of unreachable) absent.add(node);
        throw new PanguError('EIO', `chunk ${this.#chunk} cannot be read from any server: ${messageOf(cause)}`, {
          cause,
          details: { chunk: this.#chunk },
        });
      }
      if (round > 1) await clock.sleep(PAUSE_MS, signal);
      await this.#locate();
    }
  }

  #ordered(): Replica[] {
    const { clock, failures, random } = this.#context;
    return orderReplicas(this.#replicas, { failed: (node) => failures.isRecent(node, clock.monotonicMs()), random });
  }

  async #locate(): Promise<void> {
    const { masters, signal } = this.#context;
    const found = await masters.findChunk({ chunk: this.#chunk }, { signal });
    this.#replicas = found.replicas;
    this.#ticket = found.ticket;
    this.length = found.length;
    this.version = found.version;
    this.#stamp = Math.max(this.#stamp, found.stamp ?? 0);
    this.#kind = found.kind ?? this.#kind;
    if (this.#kind === 'random' && found.kind === undefined) await this.#findNewest();
  }

  /** A removed random-access file has no version or stamp (write sequence number) in the database, so use the highest among its replicas. */
  async #findNewest(): Promise<void> {
    const versions = await Promise.all(this.#replicas.map((replica) => this.#versionAt(replica)));
    this.version = Math.max(0, ...versions.filter((version) => version !== undefined));
    this.#replicas = this.#replicas.filter((_, i) => versions[i] === undefined || versions[i] === this.version);
    this.#stamp = Math.max(this.#stamp, ...(await Promise.all(this.#replicas.map((replica) => this.#stampAt(replica)))));
  }

  /** Returns 0 if the server does not answer. */
  async #stampAt({ node, address }: Replica): Promise<number> {
    if (address === undefined) return 0;
    const { chunkServerAt, signal } = this.#context;
    const target = { node, chunk: this.#chunk, version: this.version, ticket: this.#ticket };
    const answer = await chunkServerAt(address)
      .randomSums(target, { ...OPTIONS, signal })
      .catch(() => undefined);
    return answer?.body.stamp ?? 0;
  }

  /** Returns undefined if the server does not answer. */
  async #versionAt({ node, address }: Replica): Promise<number | undefined> {
    if (address === undefined) return undefined;
    const { chunkServerAt, signal } = this.#context;
    try {
      // To learn the replica's version, request version 0, which no valid replica has: the server's error names its version.
      await chunkServerAt(address).randomSums({ node, chunk: this.#chunk, version: 0, ticket: this.#ticket }, { ...OPTIONS, signal });
      return 0;
    } catch (error) {
      signal.throwIfAborted();
      return hasCode(error, 'StaleVersion') ? Number(error.details.version) : undefined;
    }
  }
}
