import { ByteReader } from './byte-reader.ts';
import { PostgresError } from './postgres-error.ts';

/** Format codes: 0 is text, 1 is binary. An empty list means all text, and a single item applies to all columns. */
export type Formats = readonly number[];
export type TargetKind = 'statement' | 'portal';

/** Messages that a client sends after startup (see "Message Formats" in the Postgres manual). */
export type ClientMessage =
  | { readonly kind: 'query'; readonly sql: string }
  | { readonly kind: 'parse'; readonly name: string; readonly sql: string; readonly types: readonly number[] }
  | {
      readonly kind: 'bind';
      readonly portal: string;
      readonly statement: string;
      readonly formats: Formats;
      readonly values: readonly (Buffer | null)[];
      readonly resultFormats: Formats;
    }
  | { readonly kind: 'describe' | 'close'; readonly what: TargetKind; readonly name: string }
  | { readonly kind: 'execute'; readonly portal: string; readonly rowsMax: number }
  | { readonly kind: 'password'; readonly body: Buffer }
  /** Stands for a message that was too long to be read. */
  | { readonly kind: 'oversized'; readonly bytes: number; readonly isQuery: boolean }
  | { readonly kind: 'flush' | 'sync' | 'terminate' | 'copy' };

/** Decodes one message of a Postgres client. `type` is its type byte. */
export function readClientMessage(type: string, body: Buffer): ClientMessage {
  const reader = new ByteReader(body);
  const message = readFields(type, reader);
  if (reader.remaining > 0) throw new PostgresError('protocolViolation', `a message of type ${type} is longer than its fields`);
  return message;
}

function readFields(type: string, reader: ByteReader): ClientMessage {
  switch (type) {
    case 'Q':
      return { kind: 'query', sql: reader.cString() };
    case 'P':
      return { kind: 'parse', name: reader.cString(), sql: reader.cString(), types: reader.list(() => reader.uint32()) };
    case 'B':
      return {
        kind: 'bind',
        portal: reader.cString(),
        statement: reader.cString(),
        formats: reader.list(() => reader.int16()),
        values: reader.list(() => readValue(reader)),
        resultFormats: reader.list(() => reader.int16()),
      };
    case 'D':
    case 'C':
      return { kind: type === 'D' ? 'describe' : 'close', what: readTargetKind(reader), name: reader.cString() };
    case 'E':
      return { kind: 'execute', portal: reader.cString(), rowsMax: Math.max(0, reader.int32()) };
    case 'p':
      return { kind: 'password', body: reader.bytes(reader.remaining) };
    case 'H':
      return { kind: 'flush' };
    case 'S':
      return { kind: 'sync' };
    case 'X':
      return { kind: 'terminate' };
    case 'd':
    case 'c':
    case 'f':
      reader.bytes(reader.remaining);
      return { kind: 'copy' };
    default:
      throw new PostgresError('protocolViolation', `there are no messages of type ${JSON.stringify(type)}`);
  }
}

function readValue(reader: ByteReader): Buffer | null {
  const length = reader.int32();
  return length === -1 ? null : reader.bytes(length);
}

function readTargetKind(reader: ByteReader): TargetKind {
  const typeByte = String.fromCharCode(reader.uint8());
  if (typeByte !== 'S' && typeByte !== 'P')
    throw new PostgresError('protocolViolation', 'a message names neither a statement nor a portal');
  return typeByte === 'S' ? 'statement' : 'portal';
}
