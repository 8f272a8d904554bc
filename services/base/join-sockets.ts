import type { Duplex } from 'node:stream';

/**
 * Pipes two sockets into each other, with backpressure and half-close. If one side closes before both of its directions have finished, `cut` is
 * called to abort the other side. Socket errors are ignored.
 */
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
