import { randomBytes } from 'node:crypto';
import type { Reader, Writer } from './wire.ts';

/** A ZooKeeper client's first packet, which opens a session or reconnects to one. */
export interface ConnectRequest {
  /** The id (zxid) of the last change that the client has seen, on any server. */
  readonly seenZxid: number;
  readonly timeoutMs: number;
  readonly sessionHex: string;
  readonly password: Buffer;
  /** The client has no session yet. */
  readonly isNew: boolean;
  /** Clients before 3.4 neither send nor expect the flag for read-only servers. */
  readonly withReadOnly: boolean;
}

export interface OpenedSession {
  readonly sessionHex: string;
  readonly timeoutMs: number;
  readonly password: Uint8Array;
}

const NO_SESSION: OpenedSession = { sessionHex: '0000000000000000', timeoutMs: 0, password: Buffer.alloc(16) };

export function readConnect(reader: Reader): ConnectRequest {
  reader.int(); // protocol version
  const seenZxid = reader.long();
  const timeoutMs = reader.int();
  const sessionHex = reader.longHex();
  const password = reader.buffer();
  return { seenZxid, timeoutMs, sessionHex, password, isNew: /^0+$/.test(sessionHex), withReadOnly: reader.left > 0 };
}

/** Answers a request to connect. Without a session, the answer says that the requested one does not exist. */
export function writeConnected(writer: Writer, { withReadOnly }: ConnectRequest, session: OpenedSession = NO_SESSION): void {
  writer.int(0);
  writer.int(session.timeoutMs);
  writer.longHex(session.sessionHex);
  writer.buffer(session.password);
  if (withReadOnly) writer.bool(false);
}

/** A random id, positive and never 0. So servers need not coordinate to create ids. */
export function newSessionHex(): string {
  const bytes = randomBytes(8);
  bytes[0] = (bytes[0]! & 0x7f) | 0x10;
  return bytes.toString('hex');
}

const IDENTITY_BYTES_MAX = 255;
const COLON = 0x3a;

export function isUserAndPassword(auth: Buffer): boolean {
  return auth.length <= IDENTITY_BYTES_MAX && auth.includes(COLON);
}
