import { quoted, quotedName } from '../../datasets/client.ts';
import { CannotSplit } from './cannot-split.ts';
import type { Constant, Scalar } from './plan-format.ts';
import { fieldsOf, typeSql } from './type-sql.ts';

/** Writes a constant of DuckDB's plan back as SQL, with exactly the same type and value. */
export function constantSql({ type, is_null: isNull, value }: Constant): string {
  const typeName = typeSql(type);
  if (isNull || value === undefined) return `null::${typeName}`;
  if (typeof value !== 'object') return scalarSql(value, type, typeName);
  if ('children' in value) return listSql(value.children.map(constantSql), { type, is_null: isNull, value }, typeName);
  if ('months' in value) return `'${value.months} months ${value.days} days ${value.micros} microseconds'::INTERVAL`;
  const whole = (BigInt(String(value.upper)) << 64n) + BigInt(String(value.lower));
  if (type.id === 'UUID') return `'${uuidText(whole)}'::UUID`;
  return `'${type.id === 'DECIMAL' ? decimalText(whole, type.type_info!.scale!) : whole}'::${typeName}`;
}

function scalarSql(value: Scalar, { id, type_info: info }: Constant['type'], typeName: string): string {
  if (id.startsWith('TIMESTAMP') && INFINITE_TIMES.test(String(value)))
    return `'${String(value).startsWith('-') ? '-' : ''}infinity'::${typeName}`;
  switch (id) {
    case 'BOOLEAN':
      return String(value);
    case 'VARCHAR':
    case 'BLOB':
      if (String(value).includes('\0')) throw new CannotSplit('it has a text with the character 0');
      return typeName === 'VARCHAR' ? quoted(String(value)) : `${quoted(String(value))}::${typeName}`;
    case 'DECIMAL':
      return `'${decimalText(BigInt(value), info!.scale!)}'::${typeName}`;
    case 'ENUM':
      return `${quoted(info!.values![Number(value)]!)}::${typeName}`;
    case 'DATE':
      return dateSql(Number(value));
    case 'TIME':
      return `'${timeText(Number(value))}'::TIME`;
    case 'TIMESTAMP':
      return `make_timestamp(${value})`;
    case 'TIMESTAMP_MS':
      return `make_timestamp_ms(${value})::${typeName}`;
    case 'TIMESTAMP_NS':
      return `make_timestamp_ns(${value})`;
    case 'TIMESTAMP_S':
      return `make_timestamp_ms(${value}::BIGINT * 1000)::${typeName}`;
    case 'TIMESTAMP WITH TIME ZONE':
      return `make_timestamptz(${value})`;
    default:
      return `'${value}'::${typeName}`;
  }
}

function listSql(items: string[], { type }: Constant, typeName: string): string {
  if (type.id === 'LIST' || type.id === 'ARRAY') return `[${items.join(', ')}]::${typeName}`;
  if (type.id === 'MAP') return `map_from_entries([${items.join(', ')}])::${typeName}`;
  const fields = fieldsOf(type).map(({ first }, i) => `${quotedName(first)} := ${items[i]}`);
  return `struct_pack(${fields.join(', ')})::${typeName}`;
}

function decimalText(unscaled: bigint, scale: number): string {
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0');
  const whole = digits.slice(0, digits.length - scale);
  return `${unscaled < 0n ? '-' : ''}${whole}${scale > 0 ? `.${digits.slice(-scale)}` : ''}`;
}

const INFINITE_TIMES = /^-?9223372036854775807$/;
const INFINITE_DAYS = 2 ** 31 - 1;

function dateSql(days: number): string {
  if (Math.abs(days) === INFINITE_DAYS) return `'${days < 0 ? '-' : ''}infinity'::DATE`;
  const date = new Date(days * 86_400_000);
  const isUsual = date.getUTCFullYear() >= 1000 && date.getUTCFullYear() <= 9999;
  return isUsual ? `'${date.toISOString().slice(0, 10)}'::DATE` : `('1970-01-01'::DATE + (${days}))`;
}

function timeText(micros: number): string {
  const seconds = Math.floor(micros / 1e6);
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60].map((part) => String(part).padStart(2, '0'));
  return `${parts.join(':')}.${String(micros % 1e6).padStart(6, '0')}`;
}

/** DuckDB stores a UUID as a signed integer with the top bit flipped, so that it sorts like its text. */
function uuidText(value: bigint): string {
  const hex = (BigInt.asUintN(128, value) ^ (1n << 127n)).toString(16).padStart(32, '0');
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-');
}
