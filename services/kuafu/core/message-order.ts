/**
 * Checks the sequence numbers in one direction of a stream: messages 0, 1, 2, … and then an end frame with their count. Connections keep the order,
 * but the in-memory test network loses, duplicates and reorders frames on purpose, and implementations in other languages may have bugs. Results:
 *
 * - `next`: the expected message.
 * - `again`: a duplicate, to be dropped.
 * - `gap`: earlier messages are missing, so the stream cannot continue.
 * - `late`: a message after the end, which violates the protocol.
 *
 * Numbers are modulo 65536, and the shorter distance to the expected one counts. This works because a window never holds more than 32,768 messages
 * (each costs at least 128 bytes of at most 4 MiB).
 */
export type OrderResult = 'next' | 'again' | 'gap' | 'late';

export const NUMBERS = 0x1_0000;

export class MessageOrder {
  #expected = 0;
  #ended = false;

  get ended(): boolean {
    return this.#ended;
  }

  stepData(number: number): OrderResult {
    const result = this.#classify(number);
    if (result !== 'next') return result;
    this.#expected = (this.#expected + 1) % NUMBERS;
    return result;
  }

  /** `number`: the number of messages in the stream. */
  stepEnd(number: number): OrderResult {
    const result = this.#classify(number);
    if (this.#ended) return number === this.#expected ? 'again' : 'late';
    // The end frame counts fewer messages than have arrived.
    if (result === 'again') return 'late';
    if (result === 'next') this.#ended = true;
    return result;
  }

  #classify(number: number): OrderResult {
    const ahead = (number - this.#expected + NUMBERS) % NUMBERS;
    if (ahead >= NUMBERS / 2) return 'again';
    if (this.#ended) return 'late';
    return ahead === 0 ? 'next' : 'gap';
  }
}
