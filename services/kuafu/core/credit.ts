import { WINDOW_BYTES } from './messages.ts';

/**
 * Flow control of streams: credit prevents a writer from filling its reader's memory.
 *
 * The reader grants how much may be sent, and the writer stops when this is used up. Grants are *totals since the start of the stream*, not
 * amounts to add. So a repeated or late grant changes nothing, and a lost one is replaced by the next.
 *
 *   writer   sent    < granted + one message      a message may start while sent < granted, so the last one can exceed the credit
 *   reader   arrived <= granted + one message     more is a violation of the protocol
 *            granted <= taken + window            messages in transit and unread messages together fit in the window
 *
 * A message costs its body, its attachment and MESSAGE_COST_BYTES, so that empty ones are not free.
 *
 * A stream's window doubles, up to WINDOW_BYTES_MAX, while its reader keeps up: with high latency or bandwidth, the initial 256 KiB would be used up
 * before the first grant arrives. All streams of a server (or client) share one budget of unread bytes. While it is full, no window grows, larger
 * ones shrink, and grants wait until readers have caught up. A stream without unread messages always has some credit, so none blocks another.
 */

/** Approximate memory of an unread message in addition to its bytes. */
export const MESSAGE_COST_BYTES = 128;
/** Maximum size of a message, body plus attachment. A writer exceeds its credit by at most this, which blocks a 1 Gbit/s link for 32 ms. */
export const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** 4 MiB are enough for 1 Gbit/s with a round trip of 32 ms, and for 10 Gbit/s within a building. */
export const WINDOW_BYTES_MAX = 4 * 1024 * 1024;
/** Window size while the budget for unread bytes is exhausted: streams continue slowly. */
export const WINDOW_BYTES_SHRUNK = 64 * 1024;
/** A peer that grants more than this is faulty or malicious, because it would make us queue everything in memory. */
export const CREDIT_BYTES_MAX = 64 * 1024 * 1024;

export function costOf(bodyBytes: number, attachmentBytes: number): number {
  return MESSAGE_COST_BYTES + bodyBytes + attachmentBytes;
}

/** The writer's side of flow control: how many bytes it may still send. */
export class SendCredit {
  #grantedBytes: number;
  #sentBytes = 0;

  constructor(windowBytes: number) {
    this.#grantedBytes = windowBytes;
  }

  get leftBytes(): number {
    return this.#grantedBytes - this.#sentBytes;
  }

  spend(costBytes: number): void {
    this.#sentBytes += costBytes;
  }

  /** Applies a grant of `totalBytes` since the start of the stream. Returns a description of the error if it is invalid. */
  grant(totalBytes: unknown): string | undefined {
    if (!Number.isSafeInteger(totalBytes) || (totalBytes as number) < 0) return 'credit that is no number of bytes';
    const total = totalBytes as number;
    if (total - this.#sentBytes > CREDIT_BYTES_MAX) return `credit of ${total - this.#sentBytes} bytes, the limit is ${CREDIT_BYTES_MAX}`;
    if (total > this.#grantedBytes) this.#grantedBytes = total;
    return undefined;
  }
}

/** Shared budget for the unread messages of all streams of one server or client. */
export interface UnreadBudget {
  bytes: number;
  /** Above this, windows do not grow; at twice this size, streams are ended. */
  readonly bytesMax: number;
}

/** The reader's side of flow control: sizes the window and decides when to grant credit. */
export class ReadWindow {
  readonly #unread: UnreadBudget;
  #windowBytes = WINDOW_BYTES;
  #grantedBytes = WINDOW_BYTES;
  #arrivedBytes = 0;
  #takenBytes = 0;
  /** Bytes taken at the last check of the window, and whether the reader has kept up since. */
  #checkedAtBytes = 0;
  #keptUp = true;
  #closed = false;

  constructor(unread: UnreadBudget) {
    this.#unread = unread;
  }

  get windowBytes(): number {
    return this.#windowBytes;
  }

  get unreadBytes(): number {
    return this.#arrivedBytes - this.#takenBytes;
  }

  /** A message has arrived. Returns a description of the error if it exceeds the credit. */
  arrived(costBytes: number): string | undefined {
    if (this.#arrivedBytes >= this.#grantedBytes) return `data without credit: ${this.#arrivedBytes} bytes came, as many were granted`;
    this.#arrivedBytes += costBytes;
    if (!this.#closed) this.#unread.bytes += costBytes;
    return undefined;
  }

  /** The reader took a message. Returns the new total to grant, if a grant should be sent now. */
  taken(costBytes: number): number | undefined {
    if (this.#closed) return undefined;
    this.#takenBytes += costBytes;
    this.#unread.bytes -= costBytes;
    this.#resize();
    const overBudget = this.#unread.bytes >= this.#unread.bytesMax;
    const windowBytes = overBudget ? WINDOW_BYTES_SHRUNK : this.#windowBytes;
    // One grant per quarter of the window: rare enough to cost nothing, and early enough that a fast writer never stops.
    const total = this.#takenBytes + windowBytes;
    if (total - this.#grantedBytes < windowBytes / 4) return undefined;
    return (this.#grantedBytes = total);
  }

  /** Releases the unread bytes from the shared budget, because the reader has stopped. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#unread.bytes -= this.unreadBytes;
  }

  #resize(): void {
    if (this.#unread.bytes >= this.#unread.bytesMax) {
      this.#windowBytes = WINDOW_BYTES;
      this.#keptUp = false;
    }
    if (this.unreadBytes > this.#windowBytes / 2) this.#keptUp = false;
    if (this.#takenBytes - this.#checkedAtBytes < this.#windowBytes) return;
    if (this.#keptUp) this.#windowBytes = Math.min(WINDOW_BYTES_MAX, 2 * this.#windowBytes);
    this.#checkedAtBytes = this.#takenBytes;
    this.#keptUp = true;
  }
}
