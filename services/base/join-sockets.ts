import type { Duplex } from 'node:stream';

/** Pipes two sockets into each other, with backpressure and half-close, ignoring errors. If one closes early, `cut` must abort the other. */
export function joinSockets<Side extends Duplex>(first: Side, second: Side, cut: (side: Side) => void): void {
  first.pipe(second).pipe(first);
  for (const [side, other] of [
    [first, second],
    [second, first],
  ] as const) {
    side.on('error', () => {});
    side.once('close', () => {
      if (!side.readableEnded || !side.writableFinished) cut(other);
    });
  }
}
