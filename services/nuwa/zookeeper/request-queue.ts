/** A ZooKeeper client's request that waits for its answer. */
export interface QueuedRequest {
  ready: boolean;
  /** A read accesses the tree only when its turn comes, so later changes must wait for it. */
  readonly isRead: boolean;
  /** Passes a change to Nuwa's Raft group. */
  submit?: (() => void) | undefined;
  answer: () => void;
  readonly bytes: number;
  readonly atMs: number;
}

/** Answered requests are removed from the array when there are this many. */
const COMPACT_AT = 1_024;
const ANSWERED: QueuedRequest = { ready: true, isRead: false, answer: () => {}, bytes: 0, atMs: 0 };

/**
 * The requests of a connection. Answers are sent in request order. Changes are also submitted in this order, up to the first unanswered read.
 * Invariant: the requests before `#head` are answered; the changes before `#submitted` were submitted.
 */
export class RequestQueue {
  /** Set while the client does not read, so no answers are written. */
  stalled = false;
  readonly #onAnswered: (slot: QueuedRequest) => void;
  #slots: QueuedRequest[] = [];
  #head = 0;
  #submitted = 0;
  #heldBytes = 0;
  #ended = false;

  /** `answered` is called for each request after its answer was written. */
  constructor(answered: (slot: QueuedRequest) => void = () => {}) {
    this.#onAnswered = answered;
  }

  get outstanding(): number {
    return this.#slots.length - this.#head;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  wait(from: Pick<QueuedRequest, 'isRead' | 'bytes' | 'atMs'>, answer: () => void = () => {}): QueuedRequest {
    // All fields are listed explicitly, so that all slots have the same hidden class. There can be a million per second.
    const slot: QueuedRequest = { ready: false, isRead: from.isRead, submit: undefined, answer, bytes: from.bytes, atMs: from.atMs };
    this.#slots.push(slot);
    this.#heldBytes += slot.bytes;
    return slot;
  }

  /** Submits changes whose turn has come. */
  submitReady(): void {
    const slots = this.#slots;
    while (this.#submitted < slots.length && !this.#ended) {
      const slot = slots[this.#submitted]!;
      if (slot.isRead && this.#submitted >= this.#head) return;
      this.#submitted++;
      slot.submit?.();
    }
  }

  /** Whether the next answer can be written. */
  get anyReady(): boolean {
    return this.#head < this.#slots.length && this.#slots[this.#head]!.ready && !this.#ended && !this.stalled;
  }

  /** Writes answers that are ready, in order, as long as `hasTime` returns true. */
  answerReady(hasTime: () => boolean = () => true): void {
    const slots = this.#slots;
    while (this.anyReady && hasTime()) {
      const slot = slots[this.#head]!;
      // Release the request, which the list would otherwise keep until it is shortened.
      slots[this.#head++] = ANSWERED;
      this.#heldBytes -= slot.bytes;
      slot.answer();
      this.#onAnswered(slot);
    }
    if (this.#head === slots.length) {
      slots.length = 0;
      this.#head = this.#submitted = 0;
    } else if (this.#head > COMPACT_AT) {
      slots.splice(0, this.#head);
      this.#submitted = Math.max(0, this.#submitted - this.#head);
      this.#head = 0;
    }
    this.submitReady();
  }

  /** Stops all answers. */
  end(): void {
    this.#ended = true;
    this.#slots = [];
    this.#head = this.#submitted = this.#heldBytes = 0;
  }
}
