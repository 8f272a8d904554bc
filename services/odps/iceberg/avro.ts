/** Writes the subset of Avro (https://avro.apache.org/docs/1.12.0/specification) that Iceberg manifests need, with Iceberg's schema attributes. */
export type AvroSchema = 'int' | 'long' | 'string' | 'bytes' | AvroRecord | AvroArray | readonly ['null', AvroSchema];
export interface AvroRecord {
  type: 'record';
  name: string;
  fields: readonly { name: string; type: AvroSchema; default?: null; 'field-id'?: number }[];
}
export interface AvroArray {
  type: 'array';
  items: AvroSchema;
  logicalType?: 'map';
}
/** A record is an object keyed by field name. A nullable union is the value itself, or undefined. */
export type AvroValue = number | string | Buffer | readonly AvroValue[] | { readonly [name: string]: AvroValue | undefined };

const MAGIC = Buffer.from('Obj\x01');
/** The sync marker between blocks. It is constant, so that the same rows give the same bytes. */
const SYNC = Buffer.alloc(16, 'feitian.manifest');

/** Encodes a file with one block. @param metadata header entries besides the schema */
export function avroFile(schema: AvroRecord, metadata: Readonly<Record<string, string>>, rows: readonly AvroValue[]): Buffer {
  const entries = Object.entries({ ...metadata, 'avro.schema': JSON.stringify(schema), 'avro.codec': 'null' });
  const header = entries.flatMap(([key, value]) => [bytesOf(Buffer.from(key)), bytesOf(Buffer.from(value))]);
  const block = Buffer.concat(rows.map((row) => encode(schema, row)));
  const blocks = rows.length === 0 ? [] : [longOf(rows.length), bytesOf(block), SYNC];
  return Buffer.concat([MAGIC, longOf(entries.length), ...header, longOf(0), SYNC, ...blocks]);
}

function encode(schema: AvroSchema, value: AvroValue | undefined): Buffer {
  if (schema === 'int' || schema === 'long') return longOf(value as number);
  if (schema === 'string') return bytesOf(Buffer.from(value as string));
  if (schema === 'bytes') return bytesOf(value as Buffer);
  if (!('type' in schema)) return value === undefined ? longOf(0) : Buffer.concat([longOf(1), encode(schema[1], value)]);
  if (schema.type === 'record')
    return Buffer.concat(schema.fields.map(({ name, type }) => encode(type, (value as Readonly<Record<string, AvroValue>>)[name])));
  const items = value as readonly AvroValue[];
  if (items.length === 0) return longOf(0);
  return Buffer.concat([longOf(items.length), ...items.map((item) => encode(schema.items, item)), longOf(0)]);
}

const bytesOf = (bytes: Buffer): Buffer => Buffer.concat([longOf(bytes.length), bytes]);

/** Encodes a zigzag varint. */
function longOf(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value < 0 ? -2 * value - 1 : 2 * value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return Buffer.from([...bytes, rest]);
}
