/**
 * The health check of a server: one call of the admin API's DescribeCluster, which reads a row in Postgres and reports the membership ring. The
 * standard gRPC health check only says that the frontend has started. The SDK has no admin API, so the call is made with plain HTTP/2.
 */
import { readFileSync } from 'node:fs';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import protobuf from 'protobufjs/minimal.js';
import { messageOf } from '../../services/base/errors.ts';

export interface TlsFiles {
  certFile: string;
  keyFile: string;
  caFile: string;
  serverName: string;
}

export interface ServerView {
  version: string;
  /** The sorted addresses of the history services in the server's ring. */
  ring: string[];
}

const METHOD = '/temporal.server.api.adminservice.v1.AdminService/DescribeCluster';
const GRPC_PREFIX_BYTES = 5;
/** Field numbers in DescribeClusterResponse, MembershipInfo, RingInfo and HostInfo. */
const FIELD = { serverVersion: 2, membershipInfo: 3, rings: 3, role: 1, members: 3, identity: 1 } as const;
const LENGTH_DELIMITED = 2;

/** Connections are reused, because a TLS handshake costs more than a check. They don't keep the process running. */
const sessions = new Map<string, ClientHttp2Session>();

/** Throws if the server is down, frozen, or without its database or a service. */
export async function checkFrontend(address: string, tls: TlsFiles | undefined, timeoutMs = 5_000): Promise<ServerView> {
  const key = JSON.stringify([address, tls]);
  let session = sessions.get(key);
  if (!session || session.closed || session.destroyed) sessions.set(key, (session = open(address, tls)));
  try {
    return parseView(await describeCluster(session, timeoutMs));
  } catch (cause) {
    session.destroy();
    throw new Error(`the Temporal server at ${address} can't serve: ${messageOf(cause)}`, { cause });
  }
}

function open(address: string, tls: TlsFiles | undefined): ClientHttp2Session {
  const session = connect(
    `${tls ? 'https' : 'http'}://${address}`,
    tls && { cert: readFileSync(tls.certFile), key: readFileSync(tls.keyFile), ca: readFileSync(tls.caFile), servername: tls.serverName },
  );
  session.on('error', () => {}).unref();
  return session;
}

function describeCluster(session: ClientHttp2Session, timeoutMs: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ':method': 'POST', ':path': METHOD, 'content-type': 'application/grpc', te: 'trailers' });
    const timer = setTimeout(() => reject(new Error(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
    const chunks: Buffer[] = [];
    const headers: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers']) stream.on(event, (more) => Object.assign(headers, more));
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('error', (error) => reject(error.cause ?? error));
    stream.on('close', () => {
      clearTimeout(timer);
      if (headers['grpc-status'] === '0') resolve(Buffer.concat(chunks).subarray(GRPC_PREFIX_BYTES));
      else reject(new Error(String(headers['grpc-message'] ?? 'the connection was closed')));
    });
    stream.end(Buffer.alloc(GRPC_PREFIX_BYTES));
  });
}

function parseView(response: Buffer): ServerView {
  const rings = valuesAt(response, FIELD.membershipInfo, FIELD.rings);
  const membersOf = (role: string): string[] =>
    rings.flatMap((ring) => (String(valuesAt(ring, FIELD.role)) === role ? valuesAt(ring, FIELD.members, FIELD.identity).map(String) : []));
  for (const role of ['history', 'matching']) if (membersOf(role).length === 0) throw new Error(`it knows no ${role} service`);
  return { version: String(valuesAt(response, FIELD.serverVersion)), ring: membersOf('history').sort() };
}

/** All strings or messages at a path of field numbers. */
function valuesAt(message: Buffer, ...path: number[]): Buffer[] {
  if (path.length === 0) return [message];
  const values: Buffer[] = [];
  for (const reader = protobuf.Reader.create(message); reader.pos < reader.len; ) {
    const tag = reader.uint32();
    if (tag === path[0]! * 8 + LENGTH_DELIMITED) values.push(...valuesAt(Buffer.from(reader.bytes()), ...path.slice(1)));
    else reader.skipType(tag % 8);
  }
  return values;
}
