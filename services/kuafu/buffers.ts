/**
 * A pool of large buffers for attachments (the raw bytes that accompany an RPC message). New buffers trigger a garbage collection of the whole heap
 * every few tens of MiB: ten times a second at 500 MB/s, and each takes longer the more memory the process uses. So callers that move bulk data
 * return a buffer to the pool when they are done with it. Not returning it only costs speed.
 */
const CAPACITY_STEP_BYTES = 64 * 1024;
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

export class BufferPool {
  /** Free buffers by capacity. The capacity that was used last is at the end. */
  readonly #free = new Map<number, Buffer[]>();
  #freeBytes = 0;
  /** The Buffer objects that are in use. Each can be returned once, and only as that object, not as a view of it. */
  readonly #inUse = new WeakSet<Uint8Array>();
  readonly #keptBytesMax: number;

  constructor(keptBytesMax = KEPT_BYTES_MAX) {
    this.#keptBytesMax = keptBytesMax;
  }

  take(bytes: number): Buffer {
    if (bytes < CAPACITY_STEP_BYTES) return Buffer.allocUnsafe(bytes);
    const capacity = Math.ceil(bytes / CAPACITY_STEP_BYTES) * CAPACITY_STEP_BYTES;
    const free = this.#free.get(capacity);
    const kept = free?.pop();
    if (free) {
      this.#free.delete(capacity);
      if (free.length > 0) this.#free.set(capacity, free);
    }
    if (kept) this.#freeBytes -= capacity;
    const buffer = Buffer.from((kept ?? Buffer.allocUnsafeSlow(capacity)).buffer, 0, bytes);
    this.#inUse.add(buffer);
    return buffer;
  }

  /** Returns a buffer to the pool; it must not be used afterwards, nor a view of it. Ignores foreign buffers and repeated calls. */
  give(buffer: Uint8Array): void {
    if (!this.#inUse.delete(buffer)) return;
    const whole = Buffer.from(buffer.buffer);
    this.#freeBytes += whole.length;
    const free = this.#free.get(whole.length);
    if (free) free.push(whole);
    else this.#free.set(whole.length, [whole]);
    // Evict the least recently requested sizes first.
    for (const [capacity, old] of this.#free) {
      if (this.#freeBytes <= this.#keptBytesMax) break;
      this.#freeBytes -= capacity;
      old.pop();
      if (old.length === 0) this.#free.delete(capacity);
    }
  }
}

const attachmentPool = new BufferPool();

export function takeAttachmentBuffer(bytes: number): Buffer {
  return attachmentPool.take(bytes);
}

/** For each outgoing attachment, the pooled buffer to release once a socket has sent it. */
const buffersToRecycle = new WeakMap<Uint8Array, Uint8Array>();

/**
 * Returns `buffer` (from `takeAttachmentBuffer`) to the pool once a socket has sent `attachment`, which is a view of it. The attachment may be sent
 * only once, and not be used afterwards. If it does not go through a socket, the buffer is left to the garbage collector.
 */
export function recycleWhenSent(attachment: Uint8Array, buffer: Uint8Array = attachment): void {
  buffersToRecycle.set(attachment, buffer);
}

/** Returns a callback that recycles the pooled buffer of `attachment`, if any. The socket writer calls it once the bytes are in the kernel. */
export function recycleCallbackOf(attachment: Uint8Array): (() => void) | undefined {
  const buffer = buffersToRecycle.get(attachment);
  if (!buffer) return undefined;
  buffersToRecycle.delete(attachment);
  return () => attachmentPool.give(buffer);
}

/** Returns a received attachment's memory to the pool. Calling this is optional, and allowed only if no other reference to the attachment exists. */
export function recycleAttachment(attachment: Uint8Array): void {
  attachmentPool.give(attachment);
}
