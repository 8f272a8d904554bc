import type { Duplex } from 'node:stream';

/**
 * Passes on what each side sends, no faster than the other one reads it. Each side may finish sending before the other. One that ends before it has sent and got
 * everything takes the other with it. `cut` ends such a connection. Errors: none.
 */
export function joinSockets<Side extends Duplex>(near: Side, far: Side, cut: (side: Side) => void): void {
  near.pipe(far).pipe(near);
  for (const [side, other] of [
    [near, far],
    [far, near],
  ] as const) {
    side.on('error', () => {});
    side.once('close', () => {
      if (!side.readableEnded || !side.writableFinished) cut(other);
    });
  }
}
