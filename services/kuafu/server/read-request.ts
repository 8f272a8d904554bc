import { tryDecodeBody } from '../codec.ts';
import { NO_UTF8 } from '../core/message-bounds.ts';
import { parseRequest, type RequestBody, remainingProblem } from '../core/messages.ts';

/** The result of decoding a request frame. `violation`: the peer breaks the protocol. `refusal`: only this call fails, not the connection. */
export type ReadRequest = { request: RequestBody } | { violation: string } | { refusal: string };

export function readRequest(frameBody: Buffer): ReadRequest {
  const body = tryDecodeBody(frameBody);
  // Not a violation, because an unpaired surrogate in a caller's string is encoded as invalid UTF-8.
  if (body.problem === NO_UTF8) return { refusal: NO_UTF8 };
  if (body.problem !== undefined) return { violation: `a request that is no MessagePack: ${body.problem}` };
  const request = parseRequest(body.value);
  if (!request) return { violation: 'a request without service, method and remaining time' };
  const refusal = remainingProblem(request[2]);
  return refusal === undefined ? { request } : { refusal };
}
