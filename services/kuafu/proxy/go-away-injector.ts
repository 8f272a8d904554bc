import { encodeBody } from '../codec.ts';
import { FRAME_KINDS, HEADER_BYTES, writeHeader } from '../core/frame.ts';
import { FrameBoundary } from '../core/frame-boundary.ts';
import type { Side, SideEvents } from './side.ts';

/**
 * Wraps the byte stream (`Side`) from a host's RPC proxy back to the calling process, and can inject a go-away frame into it. A proxy that is
 * shutting down (`leave`) sends its callers a go-away, as a server would. They finish running calls and use another connection for new ones, so that
 * a restart of the proxy fails no calls.
 *
 * The go-away can only be inserted between two frames of the server. With TLS that is impossible, and the connection is closed after a grace period.
 */
export class GoAwayInjector implements Side {
  readonly #side: Side;
  readonly #boundary: FrameBoundary | undefined;
  #hasWritten = false;
  #reason: string | undefined;
  #injected = false;

  constructor(side: Side, { encrypted }: { encrypted: boolean }) {
    this.#side = side;
    this.#boundary = encrypted ? undefined : new FrameBoundary();
  }

  leave(reason: string): void {
    if (!this.#boundary || this.#reason !== undefined) return;
    this.#reason = reason;
    if (this.#boundary.reached) this.#inject(reason);
  }

  start(events: SideEvents): void {
    this.#side.start(events);
  }

  write(chunk: Buffer): Promise<void> | undefined {
    this.#hasWritten = true;
    if (!this.#boundary) return this.#side.write(chunk);
    const at = this.#boundary.pass(chunk);
    if (this.#reason === undefined || this.#injected || at < 0) return this.#side.write(chunk);
    this.#side.write(chunk.subarray(0, at));
    const drained = this.#inject(this.#reason);
    return at < chunk.length ? this.#side.write(chunk.subarray(at)) : drained;
  }

  end(): void {
    this.#side.end();
  }

  break(reason: string): void {
    this.#side.break(reason);
  }

  #inject(reason: string): Promise<void> | undefined {
    this.#injected = true;
    const drained = this.#side.write(goAwayFrame(reason));
    // Before the server's hello, a go-away refuses the connection, so nothing more will follow.
    if (!this.#hasWritten) this.#side.end();
    return drained;
  }
}

export function goAwayFrame(reason: string): Buffer {
  const body = encodeBody({ reason });
  const frame = Buffer.alloc(HEADER_BYTES + body.length);
  writeHeader(frame, 0, { kind: FRAME_KINDS.goAway, flags: 0, number: 0, id: 0, bodyBytes: body.length, attachmentBytes: 0 });
  body.copy(frame, HEADER_BYTES);
  return frame;
}
