/** The types that DuckDB's columns get in a database, and the exact text in which their values are sent. */
import { quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';
import type { DatabaseKind } from '../database-contract.ts';
import { TIMESTAMPTZ } from './incoming-columns.ts';
import { refuseValueSql } from './refused-value.ts';

export interface OutgoingColumn {
  name: string;
  /** The type of a new column, which holds each value unchanged. */
  type: string;
  /** A DuckDB expression for the value's text. */
  textSql: string;
}

const TYPES: Record<string, [postgres: string, mysql?: string]> = {
  BOOLEAN: ['boolean', 'tinyint(1)'],
  TINYINT: ['smallint', 'tinyint'],
  SMALLINT: ['smallint', 'smallint'],
  INTEGER: ['integer', 'int'],
  BIGINT: ['bigint', 'bigint'],
  HUGEINT: ['numeric(39,0)', 'decimal(39,0)'],
  UTINYINT: ['smallint', 'tinyint unsigned'],
  USMALLINT: ['integer', 'smallint unsigned'],
  UINTEGER: ['bigint', 'int unsigned'],
  UBIGINT: ['numeric(20,0)', 'bigint unsigned'],
  UHUGEINT: ['numeric(39,0)', 'decimal(39,0)'],
  BIGNUM: ['numeric'],
  FLOAT: ['real', 'float'],
  DOUBLE: ['double precision', 'double'],
  VARCHAR: ['text', 'longtext'],
  JSON: ['json', 'json'],
  UUID: ['uuid', 'char(36)'],
  BLOB: ['bytea', 'longblob'],
  BIT: ['bit varying'],
  DATE: ['date', 'date'],
  TIME: ['time without time zone', 'time(6)'],
  'TIME WITH TIME ZONE': ['time with time zone'],
  TIMESTAMP: ['timestamp without time zone', 'datetime(6)'],
  [TIMESTAMPTZ]: ['timestamp with time zone', 'datetime(6)'],
  INTERVAL: ['interval'],
};

type Refuse = (textSql: string, advice?: string) => string;

export function outgoingColumn(kind: DatabaseKind, name: string, duckType: string): OutgoingColumn {
  const value = quotedName(name);
  const itemType = kind === 'postgres' ? /^(.*)\[\d*\]$/s.exec(duckType)?.[1] : undefined;
  const type = typeIn(kind, itemType ?? duckType);
  const cast = `cast it in SQL, as in ${value}::${!type && /[\])]$/.test(duckType) ? 'JSON' : 'VARCHAR'}`;
  if (!type) throw new ConnectionError('Refused', `the column ${value} has the type ${duckType}, which the database lacks; ${cast}`);
  const refuse: Refuse = (text, advice = cast) => refuseValueSql(name, duckType, text, `which the database can't hold; ${advice}`);
  if (!itemType) return { name, type, textSql: (kind === 'postgres' ? postgresText : mysqlText)(value, duckType, refuse) };
  const item = `coalesce('"' || replace(replace(${postgresText('item', itemType, refuse)}, '\\', '\\\\'), '"', '\\"') || '"', 'NULL')`;
  return { name, type: `${type}[]`, textSql: `'{' || array_to_string(list_transform(${value}, lambda item: ${item}), ',') || '}'` };
}

function typeIn(kind: DatabaseKind, duckType: string): string | undefined {
  if (/^DECIMAL\(\d+,\d+\)$/.test(duckType)) return duckType.replace('DECIMAL', kind === 'postgres' ? 'numeric' : 'decimal');
  return TYPES[duckType.replace(/^ENUM\(.*\)$/s, 'VARCHAR').replace(/_[MN]?S$/, '')]?.[kind === 'postgres' ? 0 : 1];
}

function postgresText(value: string, type: string, refuse: Refuse): string {
  if (type === 'BLOB') return `'\\x' || hex(${value})`;
  if (type === 'VARCHAR')
    return `if(contains(${value}, chr(0)), ${refuse("'a NUL character'", 'remove it, or use encode() for bytes')}, ${value})`;
  if (type === TIMESTAMPTZ) return `if(isfinite(${value}), ${plainText(value, type, refuse)} || '+00', ${value}::varchar)`;
  return plainText(value, type, refuse);
}

function mysqlText(value: string, type: string, refuse: Refuse): string {
  const only = (condition: string, text: string): string => `if(not (${condition}), ${refuse(`${value}::varchar`)}, ${text})`;
  if (type === 'BLOB') return `hex(${value})`;
  if (type === 'BOOLEAN') return `${value}::tinyint::varchar`;
  if (type === 'FLOAT' || type === 'DOUBLE') return only(`isfinite(${value})`, `${value}::double::varchar`);
  const text = plainText(value, type, refuse);
  if (type === 'TIMESTAMP_NS') return only(`isfinite(${value})`, text);
  return /^(DATE|TIMESTAMP)/.test(type) ? only(`${value} >= '0001-01-01' and ${value} < '10000-01-01'`, text) : text;
}

function plainText(value: string, type: string, refuse: Refuse): string {
  if (type === TIMESTAMPTZ) return `make_timestamp(epoch_us(${value}))::varchar`;
  const text = `${value}::varchar`;
  return type.endsWith('_NS') ? `if(regexp_matches(${text}, '\\.\\d{7}'), ${refuse(text)}, ${text})` : text;
}
