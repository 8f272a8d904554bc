/**
 * A connection that a host's RPC proxy relays has two sides. Each is the socket of a process, or a stream to another proxy, with bytes in both
 * directions. Each side is read only as fast as the other can write, so a connection whose reader has stopped uses a few buffers and affects no
 * others. When a side has `ended`, no more bytes arrive from it, and the other side is half-closed. When it is `broken`, both sides are closed.
 */
export interface Side {
  /** Starts to pass bytes to `events`. Earlier bytes are kept until then. */
  start(events: SideEvents): void;
  /** Returns undefined if more can be written at once, else a promise (never rejected) of a drained buffer. Does nothing after `end` or `break`. */
  write(chunk: Buffer): Promise<void> | undefined;
  /** Half-closes the side: no more bytes will be written. */
  end(): void;
  break(reason: string): void;
}

export interface SideEvents {
  /** Returns undefined if more bytes can follow at once. Otherwise none follow before the promise resolves. */
  bytes(chunk: Buffer): Promise<void> | undefined;
  ended(): void;
  /** Called once, as the last event; after `ended` only if writing failed. */
  broken(reason: string): void;
}

/** Passes the bytes of each side to the other. */
export function pipeBothWays(one: Side, other: Side): void {
  one.start(forwardTo(other));
  other.start(forwardTo(one));
}

function forwardTo(side: Side): SideEvents {
  return { bytes: (chunk) => side.write(chunk), ended: () => side.end(), broken: (reason) => side.break(reason) };
}
