import type { Priority } from '../contract.ts';
import { limitForPriority } from '../core/priority.ts';
import type { ServerShared } from './shared.ts';

/** Load shedding. Each function returns the reason for refusing more work, or undefined. */

/** `inFlight`: the number of running calls on the connection. */
export function callOverload(shared: ServerShared, inFlight: number, requestBytes: number, priority: Priority): string | undefined {
  if (inFlight >= limitForPriority(shared.callsPerConnectionMax, priority)) return `${inFlight} calls of this connection are under way`;
  if (shared.calls >= limitForPriority(shared.callsMax, priority)) return `${shared.calls} calls are under way`;
  // A single call always fits, however large, so that a limit below the largest frame cannot block a caller forever.
  if (shared.calls > 0 && shared.requestBytes + requestBytes > limitForPriority(shared.requestBytesMax, priority))
    return `${shared.requestBytes} bytes of requests are under way`;
  return undefined;
}

/** `unread`: stream messages that this server's handlers have not read yet. `unsent`: queued data that its peers have not read. */
export function streamOverload({ unread, unsent }: ServerShared): string | undefined {
  if (unread.bytes >= unread.bytesMax) return `${unread.bytes} bytes of messages are unread`;
  if (unsent.full) return `${unsent.bytes} bytes of replies and messages are not taken`;
  return undefined;
}

/** The refusal of a frame for which the server has no memory. */
export function frameOverload({ partialFrames: halfRead }: ServerShared, bytes: number): string {
  return `no memory for ${bytes} bytes: incomplete frames already use ${halfRead.bytes} bytes`;
}
