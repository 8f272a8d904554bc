import { FeitianError, hasCode, messageOf } from '../../base/errors.ts';
import { quantity } from '../../base/units.ts';
import { ChunkError } from '../chunk-contract.ts';
import { PanguError } from '../contract.ts';
import { crcsOf } from '../core/blocks.ts';
import { type Piece, SendWindow } from '../core/send-window.ts';
import { crc } from '../crc.ts';
import type { Allocation, Replica, WrittenChunk } from '../master-contract.ts';
import type { ClientContext } from './context.ts';

/**
 * Covers sending a megabyte down a chain of replicas, and for a chunk's last append also a sync, which takes time on a busy disk. Each server in the
 * chain has a shorter timeout than the one before it.
 */
const APPEND_TIMEOUT_MS = 30_000;
const SEAL_TIMEOUT_MS = 10_000;
/** The write fails after this many consecutive chunks stored no bytes. Each failure excludes a node, so more failures mean another problem. */
const ATTEMPTS_MAX = 8;
/** How often to retry the seal if acknowledged bytes are only on servers that do not answer: enough for a server to restart. */
const RESTART_TRIES = 15;
const PAUSE_MS = 1_000;

/** Errors from a server that still has its earlier bytes: its disk is full, or it is being drained and a master has sealed the chunk there. */
const DATA_KEPT_CODES = ['NoSpace', 'Sealed'];
/** Errors from a server that does not have the bytes and will not get them. */
const DATA_LOST_CODES = ['NoChunk', 'BadRange', 'BadChecksum', 'DiskFailed'];

export interface WritePiece extends Piece {
  readonly bytes: Buffer;
  readonly finish: 'none' | 'sync' | 'seal';
}

/** What a `ChunkRangeWriter` needs from the writer of the file. */
export interface ChunkRangeOwner {
  readonly context: ClientContext;
  readonly file: string;
  /** The current or future path of the file. */
  readonly path: string;
  readonly chunkBytes: number;
  readonly durable: boolean;
  /** Bytes are acknowledged only when at least this many servers have them. */
  readonly minReplicas: number;
  /** Returns a chunk's existing allocation (id and servers), with a new ticket. */
  refreshAllocation(index: number): Promise<Allocation>;
  /** Allocates another chunk that starts at `offset` of the file, avoiding the nodes in `full`, which reported a full disk. */
  allocate(offset: number, full: readonly string[]): Promise<Allocation>;
  /** Called when the piece is stored. Its buffer can be reused if `reusable`. */
  acknowledged(piece: WritePiece, reusable: boolean): void;
  /** Records a chunk's state for the next commit to a master. `early`: the chunk was sealed before its range was complete. */
  wrote(chunk: WrittenChunk, early?: boolean): void;
  failed(error: unknown): void;
}

interface Attempt {
  readonly chunk: string;
  readonly index: number;
  ticket: string | undefined;
  /** A running request for a new ticket, shared by all calls that need it. */
  renewing: Promise<void> | undefined;
  readonly replicas: Required<Replica>[];
  /** Nodes of the replicas whose server was already down when the chunk was allocated. */
  readonly absent: string[];
  /** Offset of the chunk in the file. */
  readonly base: number;
  readonly abort: AbortController;
  broken: boolean;
}

/**
 * Writes one range of an append-only file, at most one chunk long, despite failures of chunk servers.
 * Several pieces (appends of up to 1 MiB) are sent at a time down the chain of replicas. If one fails, the chunk is sealed on the remaining servers
 * at the length that all of them acknowledged, and the rest of the range goes to a new chunk on other nodes. Each chunk is an `Attempt`. The range
 * fails only if no node has the acknowledged bytes any more, or if there is no node left to write to.
 */
export class ChunkRangeWriter {
  readonly #owner: ChunkRangeOwner;
  readonly #window: SendWindow<WritePiece>;
  readonly #full = new Set<string>();
  #attempt: Attempt | undefined;
  #attempts = 0;
  #emptyAttempts = 0;
  #stopped = false;

  constructor(owner: ChunkRangeOwner, start: number, allocation: Promise<Allocation>) {
    this.#owner = owner;
    this.#window = new SendWindow(start);
    this.#begin(allocation);
  }

  /** Number of servers that have the last acknowledged bytes. */
  get servers(): number {
    return this.#attempt?.replicas.length ?? 0;
  }

  append(piece: WritePiece): void {
    this.#window.push(piece);
    if (this.#attempt && !this.#attempt.broken) void this.#send(this.#attempt, piece);
  }

  /** Cancels running requests and ignores their results. */
  stop(): void {
    this.#stopped = true;
    this.#attempt?.abort.abort();
  }

  #begin(allocation: Promise<Allocation>): void {
    this.#attempt = undefined;
    allocation.then(
      ({ chunk, index, ticket, replicas }) => {
        const base = this.#window.acknowledgedEnd;
        const present = replicas.filter((replica): replica is Required<Replica> => replica.address !== undefined);
        const absent = replicas.filter(({ address }) => address === undefined).map(({ node }) => node);
        const abort = new AbortController();
        const attempt: Attempt = { chunk, index, ticket, renewing: undefined, replicas: present, absent, base, abort, broken: false };
        this.#attempt = attempt;
        this.#attempts++;
        if (this.#stopped) return;
        if (present.length < Math.max(1, this.#owner.minReplicas))
          return this.#abandonChunk(
            attempt,
            absent,
            new Error(`only ${quantity(present.length, 'server of the new chunk is', 'servers of the new chunk are')} up`),
          );
        for (const piece of [...this.#window.pending]) void this.#send(attempt, piece);
      },
      (error) => this.#fail(error),
    );
  }

  async #send(attempt: Attempt, piece: WritePiece): Promise<void> {
    const [first] = attempt.replicas;
    try {
      await this.#withTicket(attempt, () => this.#appendPiece(attempt, piece));
    } catch (error) {
      if (!attempt.broken && !this.#stopped) this.#abandonChunk(attempt, [failedNodeOf(error, first!.node)], error);
      return;
    }
    if (!attempt.broken && !this.#stopped) this.#acknowledge(attempt, piece);
  }

  /** Runs `work`, and once more with a new ticket if the ticket is refused. This is safe, because servers accept bytes that they already have. */
  async #withTicket(attempt: Attempt, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!hasCode(error, 'NoTicket')) throw error;
      attempt.renewing ??= this.#owner
        .refreshAllocation(attempt.index)
        .then(({ ticket }) => {
          attempt.ticket = ticket;
        })
        .finally(() => {
          attempt.renewing = undefined;
        });
      await attempt.renewing;
      await work();
    }
  }

  async #appendPiece(attempt: Attempt, piece: WritePiece): Promise<void> {
    const { context, chunkBytes, durable } = this.#owner;
    const [first, ...next] = attempt.replicas;
    const offset = piece.start - attempt.base;
    const origin = offset === 0 ? this.#originOf(attempt) : undefined;
    await context.chunkServerAt(first!.address).append(
      {
        node: first!.node,
        chunk: attempt.chunk,
        capacityBytes: chunkBytes,
        offset,
        crcs: crcsOf(piece.bytes, offset, crc),
        finish: piece.finish,
        durable,
        next,
        ticket: attempt.ticket,
        origin,
      },
      { attachment: piece.bytes, timeoutMs: APPEND_TIMEOUT_MS, signal: attempt.abort.signal },
    );
  }

  #originOf({ index, base }: Attempt) {
    const { context, file, path } = this.#owner;
    return { file, kind: 'append' as const, path, index, offset: base, madeAtMs: context.clock.nowMs() };
  }

  #acknowledge(attempt: Attempt, piece: WritePiece): void {
    for (const done of this.#window.acknowledge(piece)) {
      if (done.finish !== 'none') {
        const state = done.finish === 'seal' ? 'sealed' : 'open';
        const length = done.start + done.length - attempt.base;
        if (length > 0) this.#owner.wrote({ chunk: attempt.chunk, offset: attempt.base, length, state, lost: attempt.absent });
      }
      // The buffer is reusable only if the piece was sent once. After a resend, a socket may still be reading from the buffer.
      this.#owner.acknowledged(done, this.#attempts === 1);
    }
  }

  #abandonChunk(attempt: Attempt, failedNodes: string[], error: unknown): void {
    attempt.broken = true;
    attempt.abort.abort();
    const { context } = this.#owner;
    for (const node of failedNodes) context.failures.note(node, context.clock.monotonicMs());
    if (causeOf(error) === 'NoSpace') for (const node of failedNodes) this.#full.add(node);
    context.log.warn({ chunk: attempt.chunk, nodes: failedNodes, error: messageOf(error) }, 'write.chunk.broken');
    this.#recover(attempt, failedNodes, error).catch((failure) => this.#fail(failure));
  }

  async #recover(attempt: Attempt, failedNodes: string[], error: unknown): Promise<void> {
    const length = this.#window.acknowledgedEnd - attempt.base;
    this.#emptyAttempts = length > 0 ? 0 : this.#emptyAttempts + 1;
    if (length > 0) {
      const survivors = await this.#sealSurvivors(attempt, length, failedNodes, error);
      if (this.#finishIfSealed(survivors)) return;
    }
    if (this.#emptyAttempts === ATTEMPTS_MAX)
      throw this.#ioError(attempt, `${ATTEMPTS_MAX} chunks failed in a row; the last error: ${messageOf(error)}`, error);
    // All servers may be restarting.
    if (this.#emptyAttempts >= ATTEMPTS_MAX / 2 && this.#full.size === 0) await this.#owner.context.clock.sleep(PAUSE_MS);
    if (this.#stopped) return;
    this.#window.rewind();
    this.#begin(this.#owner.allocate(this.#window.acknowledgedEnd, [...this.#full]));
  }

  /** If only the seal was pending, which the recovery has just done, acknowledges the pending pieces and returns true. */
  #finishIfSealed(survivors: number): boolean {
    const { pending } = this.#window;
    if (pending.at(-1)?.finish !== 'seal' || pending.some((piece) => piece.length > 0)) return false;
    const { minReplicas } = this.#owner;
    if (survivors < minReplicas)
      throw new PanguError(
        'EIO',
        `only ${quantity(survivors, 'server has', 'servers have')} the end of the file, but it needs at least ${minReplicas}`,
      );
    for (const piece of [...pending]) for (const done of this.#window.acknowledge(piece)) this.#owner.acknowledged(done, false);
    return true;
  }

  /** Seals the chunk at `length` on the servers that still work. @returns the number of sealed replicas */
  async #sealSurvivors(attempt: Attempt, length: number, failedNodes: string[], error: unknown): Promise<number> {
    // Skip a node that did not answer, unless there is no other.
    const shouldSkip = (node: string): boolean =>
      failedNodes.includes(node) && !DATA_KEPT_CODES.includes(causeOf(error) ?? '') && attempt.replicas.length > failedNodes.length;
    const candidates = attempt.replicas.filter(({ node }) => !shouldSkip(node));
    let { sealed, mayRecover } = await this.#seal(attempt, length, candidates);
    for (let tries = 0; sealed.length === 0; tries++) {
      if (tries > 0) {
        if (!mayRecover || tries === RESTART_TRIES || this.#stopped)
          throw this.#ioError(attempt, `no replica of chunk ${attempt.chunk} is left: ${messageOf(error)}`, error);
        await this.#owner.context.clock.sleep(PAUSE_MS);
      }
      // Throws if the file has another writer by now, which is then the error to report.
      const { replicas } = await this.#owner.refreshAllocation(attempt.index);
      ({ sealed, mayRecover } = await this.#seal(attempt, length, replicas));
    }
    const lost = attempt.replicas.filter(({ node }) => !sealed.includes(node)).map(({ node }) => node);
    this.#owner.wrote({ chunk: attempt.chunk, offset: attempt.base, length, state: 'sealed', lost: [...attempt.absent, ...lost] }, true);
    return sealed.length;
  }

  /** Seals these replicas. `mayRecover`: a server did not answer, so it may still have the bytes. */
  async #seal(attempt: Attempt, length: number, replicas: readonly Replica[]): Promise<{ sealed: string[]; mayRecover: boolean }> {
    const { context, durable } = this.#owner;
    const { chunk } = attempt;
    let mayRecover = false;
    const sealed = await Promise.all(
      replicas.map(async ({ node, address }) => {
        try {
          if (address === undefined) throw new Error('its server is down');
          const server = context.chunkServerAt(address);
          await this.#withTicket(attempt, () =>
            server.seal({ node, chunk, length, durable, ticket: attempt.ticket }, { timeoutMs: SEAL_TIMEOUT_MS }),
          );
          return [node];
        } catch (failure) {
          mayRecover ||= !hasCode(failure, ...DATA_LOST_CODES);
          context.failures.note(node, context.clock.monotonicMs());
          context.log.warn({ chunk, node, error: messageOf(failure) }, 'write.seal.failed');
          return [];
        }
      }),
    );
    return { sealed: sealed.flat(), mayRecover };
  }

  #ioError(attempt: Attempt, reason: string, cause: unknown): PanguError {
    return new PanguError(this.#full.size > 0 ? 'ENOSPC' : 'EIO', reason, {
      cause,
      details: { chunk: attempt.chunk, file: this.#owner.file },
    });
  }

  #fail(error: unknown): void {
    this.stop();
    this.#owner.failed(error);
  }
}

/** The node to avoid: the one named by a server of the chain, or the first one of the chain. */
function failedNodeOf(error: unknown, first: string): string {
  if (error instanceof ChunkError && hasCode(error, 'ChainBroken') && typeof error.details.node === 'string') return error.details.node;
  return first;
}

function causeOf(error: unknown): string | undefined {
  if (!(error instanceof FeitianError)) return undefined;
  return error.code === 'ChainBroken' ? String(error.details.cause) : error.code;
}
