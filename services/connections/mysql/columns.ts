import type { FieldPacket } from 'mysql2';
import { backquoted } from '../core/database-names.ts';
import { decimalOrText, type IncomingColumn, TIMESTAMPTZ } from '../core/incoming-columns.ts';
import type { SelectAs } from '../core/set-types.ts';
import type { MysqlLink } from './link.ts';
import { utcTextSql } from './timestamps.ts';

type Types = [source: string, duck: string];

/** By the type's number in the protocol. A time can be negative or longer than a day, so it arrives as text. */
const TYPES: Record<number, Types> = {
  1: ['tinyint', 'TINYINT'],
  2: ['smallint', 'SMALLINT'],
  3: ['int', 'INTEGER'],
  4: ['float', 'FLOAT'],
  5: ['double', 'DOUBLE'],
  6: ['null', 'VARCHAR'],
  7: ['timestamp', TIMESTAMPTZ],
  8: ['bigint', 'BIGINT'],
  9: ['mediumint', 'INTEGER'],
  10: ['date', 'DATE'],
  11: ['time', 'VARCHAR'],
  12: ['datetime', 'TIMESTAMP'],
  13: ['year', 'SMALLINT'],
  16: ['bit', 'UBIGINT'],
  245: ['json', 'JSON'],
};
const DECIMAL = 246;
const UNSIGNED_FLAG = 32;
const BINARY_CHARSET = 63;
const SCALE_MAX = 30;

/** The columns of a table expression. In a transaction, they then can't change. */
export async function describeColumns(link: MysqlLink, relation: string, isTable: boolean): Promise<IncomingColumn[]> {
  const visible = await describeList(link, relation, '*');
  // The star leaves out INVISIBLE columns.
  const names = isTable ? (await link.query(`show columns from ${relation}`)).map(({ Field }) => backquoted(Field!)) : [];
  return names.length > visible.length ? describeList(link, relation, names.join(', ')) : visible;
}

export async function describeList(link: MysqlLink, relation: string, list: string): Promise<IncomingColumn[]> {
  return (await link.stream(`select ${list} from ${relation} limit 0`, () => {})).map((field) => {
    const [sourceType, type] = typesOf(field);
    const value = backquoted(field.name);
    return { name: field.name, sourceType, type, selectSql: selectSql(value, sourceType), asTextSql: `cast(${value} as char)` };
  });
}

function typesOf({ columnType, columnLength, decimals, flags, characterSet, extendedTypeName, extendedFormat }: FieldPacket): Types {
  const isUnsigned = (Number(flags) & UNSIGNED_FLAG) !== 0;
  if (columnType === DECIMAL) {
    // The length includes the point and the sign.
    const digits = Math.max(1, decimals, columnLength! - Number(decimals > 0) - Number(!isUnsigned));
    return [`decimal(${digits},${decimals})`, decimalOrText(digits, decimals)];
  }
  const types = TYPES[columnType!];
  if (types) return isUnsigned && types[0].endsWith('int') ? [`${types[0]} unsigned`, `U${types[1]}`] : types;
  if (extendedTypeName === 'uuid') return ['uuid', 'UUID'];
  if (extendedFormat === 'json') return ['json', 'JSON'];
  return characterSet === BINARY_CHARSET ? ['blob', 'BLOB'] : ['text', 'VARCHAR'];
}

/** The server's own cast writes a float without an exponent. If it has to cut one off at 65 digits, no copy's decimal holds that either. */
export const selectAs: SelectAs = ({ type, sourceType, selectSql, asTextSql }, wanted) => {
  if (wanted === 'VARCHAR') return sourceType === 'bit' ? selectSql : asTextSql;
  const scale = /^DECIMAL\(\d+,(\d+)\)$/.exec(wanted)?.[1];
  const isFloat = type === 'FLOAT' || type === 'DOUBLE';
  return isFloat && scale ? `cast(${selectSql} as decimal(65, ${Math.min(Number(scale), SCALE_MAX)}))` : selectSql;
};

function selectSql(value: string, sourceType: string): string {
  if (sourceType === 'timestamp') return utcTextSql(value);
  // The server prints only 6 digits of a float, and only the declared digits of a double.
  if (sourceType === 'float' || sourceType === 'double') return `${value} * 1e0`;
  return sourceType === 'bit' ? `cast(${value} as unsigned)` : value;
}
