import { isUtf8 } from 'node:buffer';
import { DuckDBTimeValue } from '@duckdb/node-api';
import { withOffset } from '../core/time-casts.ts';
import { DAYS_MAX } from '../value-text.ts';
import { formatList, parseArray } from './array-text.ts';
import { ByteReader } from './byte-reader.ts';
import { readNumeric } from './numeric.ts';
import { PostgresError } from './postgres-error.ts';
import { type PostgresType, typeByOid } from './postgres-types.ts';
import { EPOCH_DAYS, EPOCH_MICROS, formatDate, formatInterval, formatTimestamp, parseTime } from './time-text.ts';

/** Converts a Postgres client's text or binary parameter to text in the format of the SQL engine, DuckDB, which alone interprets the value. */
export function parameterText(bytes: Buffer, type: PostgresType, binary: boolean): string {
  if (!binary) {
    const text = utf8(bytes);
    if (type.item) return formatList(parseArray(text).map((item) => (item === null ? null : parseScalar(item, type.item!))));
    return parseScalar(text, type);
  }
  const reader = new ByteReader(bytes);
  const text = type.item ? readArray(reader) : readBinary(reader, type);
  if (reader.remaining > 0) throw new PostgresError('invalidBinary', `a parameter of type ${type.name} has too many bytes`);
  return text;
}

function utf8(bytes: Buffer): string {
  const text = bytes.toString('utf8');
  if (text.includes('\ufffd') && !isUtf8(bytes)) throw new PostgresError('invalidEncoding', 'invalid byte sequence for encoding "UTF8"');
  return text;
}

/** Without an exponent, a large float would look like an exact integer that its column rounds. */
const floatText = (value: number): string =>
  Object.is(value, -0) ? '-0' : Math.abs(value) > Number.MAX_SAFE_INTEGER ? value.toExponential() : String(value);

/** `category` is `typcategory` of `pg_type`, where `D` means date and time. A type with an `item` is an array of that type. */
function parseScalar(text: string, type: PostgresType): string {
  if (type.name === 'interval') return withoutPlus(text);
  if (type.category === 'D') return parseTime(type.name === 'timestamptz' ? withOffset(text) : text);
  return type.name === 'bytea' ? escapeBytes(parseBytes(text)) : text;
}

/** Postgres writes `-1 days +23:00:00`, but the engine rejects the plus sign. */
const withoutPlus = (interval: string): string => interval.replace(/(^| )\+/g, '$1');

function readBinary(reader: ByteReader, type: PostgresType): string {
  switch (type.name) {
    case 'bool':
      return reader.uint8() === 0 ? 'false' : 'true';
    case 'int2':
      return String(reader.int16());
    case 'int4':
      return String(reader.int32());
    case 'oid':
      return String(reader.uint32());
    case 'int8':
      return String(reader.int64());
    case 'float4':
      return floatText(reader.float());
    case 'float8':
      return floatText(reader.double());
    case 'numeric':
      return readNumeric(reader);
    case 'date':
      return readDate(reader.int32());
    case 'time':
      return new DuckDBTimeValue(reader.int64()).toString();
    case 'timetz':
      return readTimeWithZone(reader);
    case 'timestamp':
      return readTimestamp(reader.int64());
    case 'timestamptz':
      return readTimestamp(reader.int64(), '+00');
    case 'interval': {
      const [micros, days, months] = [reader.int64(), reader.int32(), reader.int32()];
      return withoutPlus(formatInterval({ months, days, micros }));
    }
    case 'uuid':
      return reader.bytes(16).toString('hex');
    case 'bytea':
      return escapeBytes(reader.bytes(reader.remaining));
    case 'jsonb':
      // The first byte is the version of the format.
      reader.uint8();
      return utf8(reader.bytes(reader.remaining));
    default:
      return utf8(reader.bytes(reader.remaining));
  }
}

function readArray(reader: ByteReader): string {
  const dimensions = reader.int32();
  reader.int32();
  const item = typeByOid(reader.uint32());
  if (dimensions === 0) return formatList([]);
  if (dimensions !== 1 || !item)
    throw new PostgresError('featureNotSupported', 'only arrays with one dimension and a common type are supported');
  const count = reader.int32();
  reader.int32();
  // Each item has at least a four-byte length, so this check stops a false count from allocating much memory.
  if (count < 0 || count > reader.remaining / 4) throw new PostgresError('invalidBinary', 'an array has fewer items than it says');
  const items = Array.from({ length: count }, () => {
    const length = reader.int32();
    return length === -1 ? null : readBinary(new ByteReader(reader.bytes(length)), item);
  });
  return formatList(items);
}

function readDate(days: number): string {
  return Math.abs(days) >= DAYS_MAX ? formatDate(days) : parseTime(formatDate(days + EPOCH_DAYS));
}

function readTimestamp(micros: bigint, offset = ''): string {
  if (micros === 2n ** 63n - 1n) return 'infinity';
  return micros === -(2n ** 63n) ? '-infinity' : parseTime(formatTimestamp(micros + EPOCH_MICROS)) + offset;
}

function readTimeWithZone(reader: ByteReader): string {
  const time = new DuckDBTimeValue(reader.int64()).toString();
  const secondsWest = reader.int32();
  const minutes = Math.trunc(Math.abs(secondsWest) / 60);
  const twoDigits = (value: number): string => String(value).padStart(2, '0');
  return `${time}${secondsWest > 0 ? '-' : '+'}${twoDigits(Math.trunc(minutes / 60))}:${twoDigits(minutes % 60)}`;
}

const ESCAPE = /\\(\\|[0-3][0-7]{2})/g;

/** Parses bytea in the hex format (`\x00ff`) or the older octal escape format. */
function parseBytes(text: string): Buffer {
  if (text.startsWith('\\x')) {
    const hex = text.slice(2).replace(/\s/g, '');
    if (hex.length % 2 !== 0 || /[^0-9a-f]/i.test(hex))
      throw new PostgresError('invalidText', 'invalid hexadecimal digits in a bytea value');
    return Buffer.from(hex, 'hex');
  }
  const bytes = Buffer.from(text, 'utf8').toString('latin1');
  if (bytes.replace(ESCAPE, '').includes('\\')) throw new PostgresError('invalidText', 'invalid backslash in a bytea value');
  const plain = bytes.replace(ESCAPE, (_, what: string) => (what === '\\' ? what : String.fromCharCode(Number.parseInt(what, 8))));
  return Buffer.from(plain, 'latin1');
}

/** The engine reads bytes as `\x00\xFF`. */
const escapeBytes = (bytes: Buffer): string => bytes.toString('hex').replace(/../g, '\\x$&');
