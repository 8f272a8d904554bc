import { nameInFiles, type TableColumn } from '../core/table-columns.ts';
import { columnType, type IcebergType, type StructType } from './column-type.ts';
import { IcebergError } from './iceberg-error.ts';

export interface Schema extends StructType {
  'schema-id': number;
}

/** Converts a table's columns to an Iceberg schema. Errors: BadRequestException if Iceberg lacks the type of a column. */
export const schemaOf = (columns: readonly TableColumn[], id: number): Schema => ({
  type: 'struct',
  'schema-id': id,
  fields: columns.map((column) => ({
    id: column.id,
    name: column.name,
    required: column.isRequired ?? false,
    type: columnType(column),
    ...(column.comment === undefined ? {} : { doc: column.comment }),
  })),
});

export function fitsIceberg(columns: readonly Pick<TableColumn, 'name' | 'type' | 'isPortable'>[]): boolean {
  try {
    for (const column of columns) columnType({ id: 0, ...column });
    return true;
  } catch (error) {
    if (error instanceof IcebergError) return false;
    throw error;
  }
}

interface MappedField {
  'field-id': number;
  names: string[];
  fields?: MappedField[];
}

/** Iceberg's name mapping, for files without field ids. The first Feitian version with tables wrote such files. */
export const nameMapping = (columns: readonly TableColumn[]): MappedField[] =>
  columns.map((column) => mapped(column.id, nameInFiles(column), columnType(column)));

function mapped(id: number, name: string, type: IcebergType): MappedField {
  const fields = fieldsOf(type);
  return { 'field-id': id, names: [name], ...(fields.length === 0 ? {} : { fields }) };
}

function fieldsOf(type: IcebergType): MappedField[] {
  if (typeof type === 'string') return [];
  if (type.type === 'struct') return type.fields.map((field) => mapped(field.id, field.name, field.type));
  if (type.type === 'list') return [mapped(type['element-id'], 'element', type.element)];
  return [mapped(type['key-id'], 'key', type.key), mapped(type['value-id'], 'value', type.value)];
}
