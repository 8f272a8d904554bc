import { FLAGS, FRAME_KINDS, type FrameKind } from './frame.ts';

/**
 * A queue for frames while the peer reads slowly. Small frames must not wait behind bulk data, so frames with large attachments or low priority
 * wait here and others overtake them. High priority is sent first, low last. Frames are never split: a frame after one of 64 MiB waits for all of
 * it. Callers that need shorter waits must send smaller pieces.
 *
 * Invariants: 1. frames of one call keep their order, so a frame waits in the same lane if an earlier one of its call does; 2. lanes are FIFO; 3.
 * `size` and `bytes` are the totals of all lanes.
 */
export interface QueuedFrame {
  readonly kind: FrameKind;
  readonly flags?: number;
  readonly id: number;
}

interface Entry<F> {
  frame: F;
  bytes: number;
}

/** Frame kinds whose order within a call matters. Other kinds never wait, nor do frames without a call (`identify`'s id is no call id). */
const ORDERED = new Set<FrameKind>([FRAME_KINDS.request, FRAME_KINDS.reply, FRAME_KINDS.error, FRAME_KINDS.data, FRAME_KINDS.end]);

export function keepsOrder(kind: FrameKind): boolean {
  return ORDERED.has(kind);
}

export class WaitingFrames<F extends QueuedFrame> {
  /** One queue (lane) per priority: high, normal, low. */
  readonly #lanes: [Entry<F>[], Entry<F>[], Entry<F>[]] = [[], [], []];
  /** The lane and the number of waiting frames of each call. */
  readonly #calls = new Map<number, { lane: Entry<F>[]; count: number }>();
  size = 0;
  bytes = 0;

  /** Whether this frame must wait while the connection is congested. */
  mustWait(frame: F, large: boolean): boolean {
    if (!keepsOrder(frame.kind)) return false;
    return large || ((frame.flags ?? 0) & FLAGS.low) !== 0 || this.#calls.has(frame.id);
  }

  push(frame: F, bytes: number): void {
    let call = this.#calls.get(frame.id);
    if (!call) {
      call = { lane: this.#laneOf(frame.flags ?? 0), count: 0 };
      this.#calls.set(frame.id, call);
    }
    call.count++;
    call.lane.push({ frame, bytes });
    this.size++;
    this.bytes += bytes;
  }

  shift(): F | undefined {
    for (const lane of this.#lanes) {
      const entry = lane.shift();
      if (!entry) continue;
      this.#countRemoved(entry);
      return entry.frame;
    }
    return undefined;
  }

  /** Removes all frames of a call. Returns true if its request or reply was among them. */
  withdraw(id: number): boolean {
    const call = this.#calls.get(id);
    if (!call) return false;
    let hadRequestOrReply = false;
    for (let at = call.lane.length - 1; at >= 0; at--) {
      const entry = call.lane[at]!;
      if (entry.frame.id !== id) continue;
      call.lane.splice(at, 1);
      this.#countRemoved(entry);
      hadRequestOrReply ||= entry.frame.kind === FRAME_KINDS.request || entry.frame.kind === FRAME_KINDS.reply;
    }
    return hadRequestOrReply;
  }

  clear(): void {
    for (const lane of this.#lanes) lane.length = 0;
    this.#calls.clear();
    this.size = this.bytes = 0;
  }

  #countRemoved({ frame, bytes }: Entry<F>): void {
    this.size--;
    this.bytes -= bytes;
    const call = this.#calls.get(frame.id)!;
    if (--call.count === 0) this.#calls.delete(frame.id);
  }

  #laneOf(flags: number): Entry<F>[] {
    if ((flags & FLAGS.high) !== 0) return this.#lanes[0];
    return (flags & FLAGS.low) !== 0 ? this.#lanes[2] : this.#lanes[1];
  }
}
