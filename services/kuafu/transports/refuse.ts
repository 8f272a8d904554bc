import { encodeBody } from '../codec.ts';
import { FRAME_KINDS } from '../core/frame.ts';
import type { Channel } from '../transport.ts';

/** Refuses a connection: sends the peer the reason in a go-away frame (as in HTTP/2), and closes the channel. */
export function refusePeer(channel: Channel, reason: string): void {
  channel.send({ kind: FRAME_KINDS.goAway, id: 0, body: encodeBody({ reason }) });
  channel.close(reason);
}
