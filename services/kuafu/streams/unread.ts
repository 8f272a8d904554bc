import type { UnreadBudget } from '../core/credit.ts';
import { totals } from '../meter.ts';

/**
 * Default budget for unread stream messages. Below it, slow readers do not throttle other streams. Only many slow readers at once reach it, which
 * indicates a fault; saving memory then matters more than speed.
 */
export const UNREAD_BYTES_MAX = 256 * 1024 * 1024;

/** Counts the received but unread stream bytes of one server or client, and adds them to the process's metric. */
export class UnreadAccount implements UnreadBudget {
  readonly bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number = UNREAD_BYTES_MAX) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  set bytes(bytes: number) {
    totals.unreadBytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }
}
