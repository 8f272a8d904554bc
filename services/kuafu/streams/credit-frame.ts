import { encodeBody } from '../codec.ts';
import { FRAME_KINDS } from '../core/frame.ts';
import type { OutgoingFrame } from '../transport.ts';

/** The flow-control frame that lets the writer of stream `id` send more. `totalBytes`: all bytes granted so far, including the initial window. */
export function creditFrame(id: number, totalBytes: number): OutgoingFrame {
  return { kind: FRAME_KINDS.credit, id, body: encodeBody(totalBytes) };
}
