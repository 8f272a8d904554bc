import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import type { Logger } from '../../services/base/log.ts';
import type { Reply } from './http.ts';

export type WebHandler = (request: IncomingMessage | Http2ServerRequest, response: ServerResponse | Http2ServerResponse) => void;

/** Pages of other origins can't frame, embed or control ours. */
const DEFAULT_HEADERS = {
  'cache-control': 'no-store',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'x-frame-options': 'SAMEORIGIN',
};

/** `signal` aborts when the client goes away. */
export function serveReplies(replyTo: (message: IncomingMessage, signal: AbortSignal) => Promise<Reply>, log: Logger): WebHandler {
  async function serve(message: IncomingMessage, response: ServerResponse): Promise<void> {
    const closed = new AbortController();
    response.on('close', () => closed.abort());
    const { status, headers, body = '' } = await replyTo(message, closed.signal);
    if (!closed.signal.aborted) response.writeHead(status, { ...DEFAULT_HEADERS, ...headers }).end(body);
  }

  // The compatibility API of HTTP/2 has all members that are used here.
  return (request, response) => {
    serve(request as IncomingMessage, response as ServerResponse).catch((error: unknown) => {
      log.warn({ error }, 'web.reply-failed');
      response.destroy();
    });
  };
}
