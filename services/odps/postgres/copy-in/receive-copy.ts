import type { Inbox } from '../inbox.ts';
import { PostgresError } from '../postgres-error.ts';

/** Some clients send a message for each row, so messages are joined before they are decoded. */
const CHUNK_BYTES = 256 << 10;

/** Yields the client's CopyData up to CopyDone. Any other end is an error, so a load that is cut off stores nothing. */
export async function* receiveCopy(inbox: Inbox, messageBytesMax: number, signal: AbortSignal): AsyncGenerator<Buffer> {
  let [parts, bytes]: [Buffer[], number] = [[], 0];
  for (;;) {
    const frame = await inbox.next(true, messageBytesMax, 'skip', signal);
    if (!frame) throw new PostgresError('queryCancelled', 'the client has disconnected');
    const { type, body, skippedBytes } = frame;
    if (skippedBytes)
      throw new PostgresError('limitExceeded', `a message has ${skippedBytes} bytes, and at most ${messageBytesMax} are allowed`);
    if (type === 'f') throw new PostgresError('queryCancelled', `COPY from stdin failed: ${body.subarray(0, -1)}`);
    // The protocol ignores Flush and Sync during a copy.
    if (type === 'H' || type === 'S') continue;
    if (type === 'c') return yield Buffer.concat(parts);
    if (type !== 'd')
      throw new PostgresError('protocolViolation', `unexpected message type ${JSON.stringify(type)} during COPY from stdin`);
    parts.push(body);
    bytes += body.length;
    if (bytes < CHUNK_BYTES) continue;
    yield Buffer.concat(parts);
    [parts, bytes] = [[], 0];
  }
}
