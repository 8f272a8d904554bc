/** Converts the types of ODPS columns to the JSON types of Apache Iceberg's table metadata. */

import type { ColumnType } from '../../base/column-type.ts';
import { quotedName } from '../../base/sql-quote.ts';
import { type ColumnForm, hasEarlierForm, typeInFiles } from '../core/column-form.ts';
import { fieldNumbers } from '../core/field-numbers.ts';
import type { TableColumn } from '../core/table-columns.ts';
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

/** The types in a table's files that Iceberg reads exactly. */
const EQUIVALENTS: Readonly<Record<string, string>> = {
  BOOLEAN: 'boolean',
  TINYINT: 'int',
  SMALLINT: 'int',
  INTEGER: 'int',
  UTINYINT: 'int',
  USMALLINT: 'int',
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
  TIMESTAMP_NS: 'timestamp_ns',
  'TIMESTAMP WITH TIME ZONE': 'timestamptz',
};

/** The Iceberg type of a column. Nested fields get the same ids as in the files. Errors: BadRequestException if Iceberg lacks the type. */
export function columnType(column: Pick<TableColumn, 'id' | 'name'> & ColumnForm): IcebergType {
  const nextId = fieldNumbers(column.id);

  function typeOf(type: ColumnType): IcebergType {
    switch (type.kind) {
      case 'list':
        return { type: 'list', 'element-id': nextId(), element: typeOf(type.item), 'element-required': false };
      case 'struct':
        return {
          type: 'struct',
          fields: type.fields.map(({ name, type }) => ({ id: nextId(), name, required: false, type: typeOf(type) })),
        };
      case 'map':
        return {
          type: 'map',
          'key-id': nextId(),
          key: typeOf(type.key),
          'value-id': nextId(),
          value: typeOf(type.value),
          'value-required': false,
        };
      case 'decimal':
        return `decimal(${type.width}, ${type.scale})`;
      default:
        return (type.kind === 'scalar' && EQUIVALENTS[type.name]) || refuse(column);
    }
  }

  return typeOf(typeInFiles(column));
}

function refuse(column: Pick<TableColumn, 'name'> & ColumnForm): never {
  const { name, type } = column;
  const problem = hasEarlierForm(column)
    ? ` in the format of version 0.4, which Iceberg can't read. To convert it, run: alter table … alter ${quotedName(name)} type ${type}`
    : ', which Iceberg lacks: store it as another type';
  throw new IcebergError('BadRequestException', `the column ${name} has the type ${type}${problem}`);
}
