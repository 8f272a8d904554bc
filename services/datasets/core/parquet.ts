/**
 * Writes the page headers and the footer of a Parquet file with uncompressed, required columns. Such a file passes any text to DuckDB, including tabs, quotes
 * and line breaks, at the cost of one copy. The structures are encoded in Thrift's compact protocol.
 */

/** One value in its Thrift encoding. */
interface Encoded {
  type: number;
  bytes: number[];
}

export const int = (value: number): Encoded => ({ type: 5, bytes: varint(2 * value) });
export const thriftLong = (value: number): Encoded => ({ type: 6, bytes: varint(2 * value) });
const text = (value: string): Encoded => ({ type: 8, bytes: [...varint(Buffer.byteLength(value)), ...Buffer.from(value)] });

function list(items: Encoded[]): Encoded {
  return { type: 9, bytes: [...listHead(items[0]!.type, items.length), ...items.flatMap(({ bytes }) => bytes)] };
}

const listHead = (type: number, size: number): number[] => (size < 15 ? [(size << 4) | type] : [0xf0 | type, ...varint(size)]);

export const structListHeader = (size: number): number[] => listHead(STRUCT, size);

/** Encodes a struct from its fields by id. JavaScript iterates integer keys in ascending order, as the encoding requires. */
export function struct(fields: Record<number, Encoded | undefined>): Encoded {
  let last = 0;
  const bytes = Object.entries(fields).flatMap(([key, field]) => {
    if (!field) return [];
    const { type, bytes } = field;
    const step = Number(key) - last;
    last = Number(key);
    return [(step << 4) | type, ...bytes];
  });
  return { type: STRUCT, bytes: [...bytes, 0] };
}

/** Arithmetic instead of shifts, because offsets can have more than 32 bits. */
export function varint(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) | 0x80);
  return [...bytes, rest];
}

const STRUCT = 12;
export const BOOLEAN = 0;
export const INT64 = 2;
export const BYTE_ARRAY = 6;
const PLAIN = 0;
const RLE = 3;
export const RLE_DICTIONARY = 8;
const DICTIONARY_PAGE = 2;
const REQUIRED = 0;
const UTF8 = 0;
const UNCOMPRESSED = 0;

export const PARQUET_MAGIC = Buffer.from('PAR1');

/** Header of a data page with `rows` values. A plain string is prefixed by its 32-bit little-endian length. */
export function pageHeader(rows: number, bytes: number, encoding = PLAIN): Uint8Array {
  const values = struct({ 1: int(rows), 2: int(encoding), 3: int(RLE), 4: int(RLE) });
  return Buffer.from(struct({ 1: int(0), 2: int(bytes), 3: int(bytes), 5: values }).bytes);
}

export const dictionaryHeader = (values: number, bytes: number): Uint8Array =>
  Buffer.from(struct({ 1: int(DICTIONARY_PAGE), 2: int(bytes), 3: int(bytes), 7: struct({ 1: int(values), 2: int(PLAIN) }) }).bytes);

/** Rows whose columns are stored one after the other, each as one page. */
export interface RowGroup {
  rows: number;
  /** Position and length of each column's page, with its header and any dictionary before it. */
  columns: { offset: number; length: number; dictionaryBytes?: number }[];
}

interface Column {
  name: string;
  /** A BYTE_ARRAY is text. */
  type: number;
  fieldId?: number;
}

export const schemaElement = ({ name, type, fieldId }: Column): Encoded =>
  struct({
    1: int(type),
    3: int(REQUIRED),
    4: text(name),
    ...(type === BYTE_ARRAY && { 6: int(UTF8) }),
    ...(fieldId && { 9: int(fieldId) }),
  });

export function columnChunk(
  { name, type }: Column,
  rows: number,
  { offset, length, dictionaryBytes = 0 }: RowGroup['columns'][number],
): Encoded {
  const metadata = { 1: int(type), 2: list([int(PLAIN)]), 3: list([text(name)]), 4: int(UNCOMPRESSED) };
  const sizes = { 5: thriftLong(rows), 6: thriftLong(length), 7: thriftLong(length), 9: thriftLong(offset + dictionaryBytes) };
  const dictionary = dictionaryBytes > 0 && { 2: list([int(PLAIN), int(RLE_DICTIONARY)]), 11: thriftLong(offset) };
  return struct({ 2: thriftLong(offset), 3: struct({ ...metadata, ...sizes, ...dictionary }) });
}

export function parquetFooter(columns: readonly Column[], groups: readonly RowGroup[]): Uint8Array {
  const schema = [struct({ 4: text('schema'), 5: int(columns.length) }), ...columns.map(schemaElement)];
  const rowGroups = groups.map(({ rows, columns: pages }) =>
    struct({
      1: list(pages.map((page, i) => columnChunk(columns[i]!, rows, page))),
      2: thriftLong(pages.reduce((sum, { length }) => sum + length, 0)),
      3: thriftLong(rows),
    }),
  );
  const rows = groups.reduce((sum, group) => sum + group.rows, 0);
  return withTrailer([Buffer.from(struct({ 1: int(1), 2: list(schema), 3: thriftLong(rows), 4: list(rowGroups) }).bytes)]);
}

/** Size of the trailer after the metadata: the metadata's length and the magic bytes. */
export const TRAILER_BYTES = 8;

export function withTrailer(metadata: readonly Uint8Array[]): Uint8Array {
  const length = Buffer.alloc(4);
  length.writeUInt32LE(metadata.reduce((sum, part) => sum + part.length, 0));
  return Buffer.concat([...metadata, length, PARQUET_MAGIC]);
}
