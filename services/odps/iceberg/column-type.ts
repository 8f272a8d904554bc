/** Converts the types of ODPS columns to the JSON types of Apache Iceberg's table metadata. */
import { fieldNumbers } from '../core/field-numbers.ts';
import { sqlTokens } from '../core/sql-tokens.ts';
import type { TableColumn } from '../core/table-columns.ts';
import { TokenReader } from '../core/token-reader.ts';
import { IcebergError } from './iceberg-error.ts';

export type IcebergType = string | StructType | ListType | MapType;
export interface IcebergField {
  id: number;
  name: string;
  required: boolean;
  type: IcebergType;
  doc?: string;
}
export interface StructType {
  type: 'struct';
  fields: IcebergField[];
}
interface ListType {
  type: 'list';
  'element-id': number;
  element: IcebergType;
  'element-required': false;
}
interface MapType {
  type: 'map';
  'key-id': number;
  key: IcebergType;
  'value-id': number;
  value: IcebergType;
  'value-required': false;
}

/** DuckDB types with an exact Iceberg equivalent. Iceberg has no unsigned integers, and its readers reject files with them. */
const EQUIVALENTS: Readonly<Record<string, string>> = {
  BOOLEAN: 'boolean',
  TINYINT: 'int',
  SMALLINT: 'int',
  INTEGER: 'int',
  BIGINT: 'long',
  FLOAT: 'float',
  DOUBLE: 'double',
  VARCHAR: 'string',
  JSON: 'string',
  BLOB: 'binary',
  UUID: 'uuid',
  DATE: 'date',
  TIME: 'time',
  TIMESTAMP: 'timestamp',
  'TIMESTAMP WITH TIME ZONE': 'timestamptz',
};

/** Converts a DuckDB type to Iceberg's. Nested fields get the same ids as in the files. Errors: BadRequestException if Iceberg lacks the type. */
export function columnType({ id, name, type: whole }: Pick<TableColumn, 'id' | 'name' | 'type'>): IcebergType {
  const nextId = fieldNumbers(id);
  const refuse = (): never => {
    throw new IcebergError(
      'BadRequestException',
      `the column ${name} has the type ${whole}, which Iceberg lacks: store it as another type`,
    );
  };

  /** Calls `read` for each comma-separated item, and passes it a function that parses the item's type. */
  function parseItems<Part>(list: string, read: (reader: TokenReader, type: () => IcebergType) => Part): Part[] {
    const reader = new TokenReader(sqlTokens(list), refuse);
    const parts: Part[] = [];
    const type = (): IcebergType => {
      const { start, end } = reader.part('a type', ',');
      return typeOf(list.slice(start, end));
    };
    do parts.push(read(reader, type));
    while (reader.accept(','));
    return parts;
  }

  function typeOf(text: string): IcebergType {
    const element = /^(.*)\[\d*\]$/s.exec(text)?.[1];
    if (element !== undefined) return { type: 'list', 'element-id': nextId(), element: typeOf(element), 'element-required': false };
    const [, kind, list = ''] = /^(STRUCT|MAP)\((.*)\)$/s.exec(text) ?? [];
    if (kind === 'STRUCT') {
      const fields = parseItems(list, (reader, type) => ({ id: nextId(), name: reader.columnName(), required: false, type: type() }));
      return { type: 'struct', fields };
    }
    if (kind === 'MAP') {
      const [key, value] = parseItems(list, (_, type) => ({ id: nextId(), type: type() }));
      return { type: 'map', 'key-id': key!.id, key: key!.type, 'value-id': value!.id, value: value!.type, 'value-required': false };
    }
    const [, precision, scale] = /^DECIMAL\((\d+),(\d+)\)$/.exec(text) ?? [];
    return precision === undefined ? (EQUIVALENTS[text] ?? refuse()) : `decimal(${precision}, ${scale})`;
  }

  return typeOf(whole);
}
