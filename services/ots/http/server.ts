/** The HTTP server for DynamoDB's protocol: every call is a POST of JSON, and the header X-Amz-Target names the call. */

import { isUtf8 } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { crc32 } from 'node:zlib';
import type { FindKey } from '../../access-keys/client.ts';
import type { AuditLog } from '../../audit/contract.ts';
import type { measureRequests } from '../../base/measure-requests.ts';
import { type Endpoint, type EndpointOptions, serveEndpoint } from '../../base/serve-endpoint.ts';
import { type OtsCode, OtsError } from '../contract.ts';
import { invalid, malformed } from '../core/errors.ts';
import type { Frontend } from '../frontend.ts';
import { answerCall, CALLS, toOtsError } from '../ops/calls.ts';
import { authenticate } from './authenticate.ts';

export interface ServeOptions extends EndpointOptions {
  frontend: Frontend;
  findKey: FindKey;
  audit?: AuditLog | undefined;
  measure?: ReturnType<typeof measureRequests>;
}

/** As in DynamoDB. */
const BODY_BYTES_MAX = 16 * 2 ** 20;
const TARGET = /^DynamoDB(?:Streams)?_20120810\.(\w+)$/;

const STATUSES: Partial<Record<OtsCode, number>> = { InternalServerError: 500, ServiceUnavailable: 503 };
const NAMESPACES: Partial<Record<OtsCode, string>> = {
  ValidationException: 'com.amazon.coral.validate',
  SerializationException: 'com.amazon.coral.service',
  UnknownOperationException: 'com.amazon.coral.service',
};

export function serveTables(options: ServeOptions): Promise<Endpoint> {
  return serveEndpoint(options, (server) => server.on('request', (message, response) => void answer(options, message, response)));
}

async function answer(
  { frontend, findKey, audit, measure }: ServeOptions,
  message: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  // Health check for load balancers.
  if (message.method === 'GET' && message.url === '/') return void response.end('healthy: Feitian OTS\n');
  const action = TARGET.exec(String(message.headers['x-amz-target']))?.[1] ?? '';
  const measured = measure?.(message, response) ?? {};
  if (CALLS.has(action)) measured.action = action;
  try {
    const body = await readBody(message);
    if (!action)
      throw new OtsError(
        'UnknownOperationException',
        "This address speaks DynamoDB's protocol, and the header X-Amz-Target names no call of it",
      );
    const caller = await authenticate(message, body, findKey, frontend.nowMs(), audit);
    if (!isUtf8(body)) throw malformed('The request is not UTF-8');
    send(response, 200, await answerCall({ ...frontend, action, caller }, body.toString()));
  } catch (error) {
    if (response.destroyed) return;
    const { code, reason, details } = toOtsError(error, { action, log: frontend.log });
    const __type = `${NAMESPACES[code] ?? 'com.amazonaws.dynamodb.v20120810'}#${code}`;
    // DynamoDB capitalizes the field `message` for these errors, and some clients read only that spelling.
    const field = /^(TransactionCanceled|Serialization|IdempotentParameterMismatch)/.test(code) ? 'Message' : 'message';
    send(response, STATUSES[code] ?? 400, JSON.stringify({ __type, [field]: reason, ...details }));
  }
}

/** Bytes beyond the limit are read and discarded, or the client would not see the error. */
function readBody(message: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const pieces: Buffer[] = [];
    let bytes = 0;
    message.on('data', (piece: Buffer) => {
      bytes += piece.length;
      if (bytes <= BODY_BYTES_MAX) pieces.push(piece);
    });
    message.on('end', () =>
      bytes <= BODY_BYTES_MAX ? resolve(Buffer.concat(pieces)) : reject(invalid(`Request size exceeded ${BODY_BYTES_MAX} bytes`)),
    );
    message.on('error', reject);
  });
}

function send(response: ServerResponse, status: number, json: string): void {
  response.writeHead(status, {
    'content-type': 'application/x-amz-json-1.0',
    'content-length': Buffer.byteLength(json),
    'x-amz-crc32': crc32(json),
    'x-amzn-requestid': randomUUID(),
  });
  response.end(json);
}
