import type { ByteWriter } from './byte-writer.ts';
import type { Formats } from './client-messages.ts';
import type { ErrorFields } from './postgres-error.ts';
import type { PostgresType } from './postgres-types.ts';

/** I: idle, T: in a transaction, E: in a transaction that has failed. */
export type TransactionState = 'I' | 'T' | 'E';

export interface DescribedColumn {
  readonly name: string;
  readonly type: PostgresType;
  /** Precision and scale of a numeric, encoded as in Postgres; -1 if none. */
  readonly modifier: number;
}

export const formatOf = (formats: Formats, index: number): number => formats[formats.length === 1 ? 0 : index] ?? 0;

/** Writes one message to a Postgres client. Each message type has a function below (see "Message Formats" in the Postgres manual). */
export function writeMessage(to: ByteWriter, type: string, write: () => void = () => {}): void {
  const { length } = to;
  try {
    to.int8(type.charCodeAt(0));
    to.withLength(write, 4);
  } catch (error) {
    // A value that can't be written must not leave half a message behind.
    to.truncate(length);
    throw error;
  }
}

export const writeReady = (to: ByteWriter, state: TransactionState): void => writeMessage(to, 'Z', () => to.text(state));
export const writeParseComplete = (to: ByteWriter): void => writeMessage(to, '1');
export const writeBindComplete = (to: ByteWriter): void => writeMessage(to, '2');
export const writeCloseComplete = (to: ByteWriter): void => writeMessage(to, '3');
export const writeNoData = (to: ByteWriter): void => writeMessage(to, 'n');
export const writeSuspended = (to: ByteWriter): void => writeMessage(to, 's');
export const writeEmptyQuery = (to: ByteWriter): void => writeMessage(to, 'I');
export const writeCopyDone = (to: ByteWriter): void => writeMessage(to, 'c');
export const writeComplete = (to: ByteWriter, tag: string): void => writeMessage(to, 'C', () => to.cString(tag));

export function writeParameterStatus(to: ByteWriter, name: string, value: string): void {
  writeMessage(to, 'S', () => {
    to.cString(name);
    to.cString(value);
  });
}

/** Sends BackendKeyData: the key with which another connection can cancel this one's statement. */
export const writeCancelKey = (to: ByteWriter, key: Buffer): void => writeMessage(to, 'K', () => to.bytes(key));

/** Sends NegotiateProtocolVersion: the newest supported version, which is 3.0, and the unrecognised options. */
export function writeNegotiation(to: ByteWriter, unknownOptions: readonly string[]): void {
  writeMessage(to, 'v', () => {
    to.int32(3 << 16);
    to.int32(unknownOptions.length);
    for (const option of unknownOptions) to.cString(option);
  });
}

export function writeParameterTypes(to: ByteWriter, types: readonly PostgresType[]): void {
  writeMessage(to, 't', () => {
    to.int16(types.length);
    for (const { oid } of types) to.uint32(oid);
  });
}

export function writeColumns(to: ByteWriter, columns: readonly DescribedColumn[], formats: Formats): void {
  writeMessage(to, 'T', () => {
    to.int16(columns.length);
    columns.forEach(({ name, type, modifier }, i) => {
      to.cString(name);
      // Table oid and column number are 0, because DuckDB does not report a value's origin.
      to.int32(0);
      to.int16(0);
      to.uint32(type.oid);
      to.int16(type.bytes);
      to.int32(modifier);
      to.int16(formatOf(formats, i));
    });
  });
}

export function writeCopyStart(to: ByteWriter, direction: 'in' | 'out', columns: number, binary: boolean): void {
  const format = binary ? 1 : 0;
  writeMessage(to, direction === 'in' ? 'G' : 'H', () => {
    to.int8(format);
    to.int16(columns);
    for (let i = 0; i < columns; i++) to.int16(format);
  });
}

/** Sends an ErrorResponse, which replaces the reply, or a NoticeResponse, which accompanies it. */
export function writeError(to: ByteWriter, error: ErrorFields, severity: 'ERROR' | 'FATAL' | 'WARNING' | 'NOTICE' = 'ERROR'): void {
  const fields = {
    S: severity,
    V: severity,
    C: error.sqlState,
    M: error.message,
    D: error.detail,
    H: error.hint,
    R: error.routine,
    P: error.position === undefined ? undefined : String(error.position),
  };
  writeMessage(to, severity === 'WARNING' || severity === 'NOTICE' ? 'N' : 'E', () => {
    for (const [field, value] of Object.entries(fields)) {
      if (value === undefined) continue;
      to.text(field);
      to.cString(value);
    }
    to.int8(0);
  });
}
