import {
  type DuckDBBlobValue,
  type DuckDBDateValue,
  type DuckDBIntervalValue,
  type DuckDBListValue,
  type DuckDBTimeTZValue,
  type DuckDBType,
  type DuckDBUUIDValue,
  type DuckDBValue,
  DuckDBTypeId as Id,
} from '@duckdb/node-api';
import { toJsonValue } from '../json-value.ts';
import type { ResultColumn } from '../session-contract.ts';
import { bytesText, DAYS_MAX, hasBytes, isInfinite, shortestFloat, type Ticks } from '../value-text.ts';
import { formatArray } from './array-text.ts';
import type { ByteWriter } from './byte-writer.ts';
import { writeNumeric } from './numeric.ts';
import { modifierOf, type PostgresType, postgresTypeOf } from './postgres-types.ts';
import type { DescribedColumn } from './server-messages.ts';
import { EPOCH_DAYS, EPOCH_MICROS, formatDate, formatInterval, formatTime, formatTimestamp } from './time-text.ts';

/** A result column, with encoders of its non-null DuckDB values into Postgres' text and binary formats. */
export interface OutputColumn extends DescribedColumn {
  text(value: DuckDBValue): string;
  binary(value: DuckDBValue, to: ByteWriter): void;
}

/** `reported` is the Postgres type that clients see. */
export function outputColumn({ name, type }: ResultColumn, reported = postgresTypeOf(type)): OutputColumn {
  return { name, type: reported, modifier: modifierOf(type), ...formatsOf(type, reported) };
}

type ValueFormats = Pick<OutputColumn, 'text' | 'binary'>;

function formatsOf(type: DuckDBType, reported: PostgresType): ValueFormats {
  if (reported.item) return arrayFormats((type as { valueType: DuckDBType }).valueType, reported.item);
  switch (reported.name) {
    case 'bool':
      return { text: (value) => (value ? 't' : 'f'), binary: (value, to) => to.int8(value ? 1 : 0) };
    case 'int2':
      return { text: String, binary: (value, to) => to.int16(value as number) };
    case 'int4':
      return { text: String, binary: (value, to) => to.int32(value as number) };
    case 'int8':
      return { text: String, binary: (value, to) => to.int64(BigInt(value as bigint)) };
    case 'oid':
      return { text: String, binary: (value, to) => to.uint32(Number(value)) };
    case 'float4':
      return { text: (value) => floatText(shortestFloat(value as number)), binary: (value, to) => to.float(value as number) };
    case 'float8':
      return { text: (value) => floatText(value as number), binary: (value, to) => to.double(value as number) };
    case 'numeric':
      return { text: String, binary: (value, to) => writeNumeric(to, String(value)) };
    case 'date':
      return {
        text: (value) => formatDate((value as DuckDBDateValue).days),
        binary: (value, to) => to.int32(daysOf(value as DuckDBDateValue)),
      };
    case 'time':
      return { text: (value) => formatTime(String(value)), binary: (value, to) => to.int64(microsOf(value as Ticks)) };
    case 'timetz':
      return {
        text: String,
        binary: (value, to) => {
          const { micros, offset } = value as DuckDBTimeTZValue;
          to.int64(micros);
          // Postgres counts seconds west of Greenwich.
          to.int32(-offset);
        },
      };
    case 'timestamp':
      return { text: (value) => formatTimestamp(microsOf(value as Ticks)), binary: writeTimestamp };
    case 'timestamptz':
      return { text: (value) => withOffset(formatTimestamp(microsOf(value as Ticks))), binary: writeTimestamp };
    case 'interval':
      return {
        text: (value) => formatInterval(value as DuckDBIntervalValue),
        binary: (value, to) => {
          const { months, days, micros } = value as DuckDBIntervalValue;
          to.int64(micros);
          to.int32(days);
          to.int32(months);
        },
      };
    case 'uuid':
      return {
        text: String,
        binary: (value, to) => to.bytes(Buffer.from((value as DuckDBUUIDValue).toString().replaceAll('-', ''), 'hex')),
      };
    case 'bytea':
      return {
        text: (value) => `\\x${Buffer.from((value as DuckDBBlobValue).bytes).toString('hex')}`,
        binary: (value, to) => to.bytes((value as DuckDBBlobValue).bytes),
      };
    default:
      return asText(type.typeId === Id.VARCHAR || reported.name !== 'json' ? plainText : (value) => toJson(value, type));
  }
}

const asText = (text: (value: DuckDBValue) => string): ValueFormats => ({ text, binary: (value, to) => to.text(text(value)) });

const plainText = (value: DuckDBValue): string => (hasBytes(value) ? bytesText(value.bytes) : String(value));

const toJson = (value: DuckDBValue, type: DuckDBType): string => JSON.stringify(toJsonValue(value, type));

function arrayFormats(type: DuckDBType, item: PostgresType): ValueFormats {
  const { text, binary } = formatsOf(type, item);
  const itemsOf = (value: DuckDBValue): readonly DuckDBValue[] => (value as DuckDBListValue).items;
  return {
    text: (value) => formatArray(itemsOf(value).map((each) => (each === null ? null : text(each)))),
    binary: (value, to) => {
      const items = itemsOf(value);
      to.int32(items.length === 0 ? 0 : 1);
      to.int32(items.includes(null) ? 1 : 0);
      to.uint32(item.oid);
      if (items.length === 0) return;
      to.int32(items.length);
      // The array's lower bound.
      to.int32(1);
      for (const each of items) writeValue(to, each, binary);
    },
  };
}

/** Writes a length-prefixed value. The length -1 means null. */
export function writeValue(to: ByteWriter, value: DuckDBValue, write: (value: DuckDBValue, to: ByteWriter) => void): void {
  if (value === null) to.int32(-1);
  else to.withLength(() => write(value, to));
}

const floatText = (value: number): string => (Object.is(value, -0) ? '-0' : String(value));

function microsOf(value: Ticks): bigint {
  if ('micros' in value) return value.micros;
  if ('seconds' in value) return scaled(value.seconds, 1_000_000n);
  if ('millis' in value) return scaled(value.millis, 1_000n);
  return isInfinite(value.nanos) ? value.nanos : value.nanos / 1_000n;
}

const scaled = (ticks: bigint, factor: bigint): bigint => (isInfinite(ticks) ? ticks : ticks * factor);

function writeTimestamp(value: DuckDBValue, to: ByteWriter): void {
  const micros = microsOf(value as Ticks);
  if (isInfinite(micros)) to.int64(micros > 0n ? micros : micros - 1n);
  else to.int64(micros - EPOCH_MICROS);
}

const withOffset = (text: string): string => (text.includes('infinity') ? text : text.replace(/( BC)?$/, '+00$1'));

function daysOf({ days }: DuckDBDateValue): number {
  if (Math.abs(days) === DAYS_MAX) return days > 0 ? days : days - 1;
  return days - EPOCH_DAYS;
}
