/**
 * The content of a deletion vector, before gzip: a boolean column with one page for each row group of the data file, and a footer that adds this
 * column to the others. A plain page of booleans is a bitmap. The data file followed by these bytes is a valid Parquet file, so DuckDB and Arrow skip
 * deleted rows with a filter in the scan, and need no join.
 */
import { DELETED_COLUMN } from '../../base/deletion-vectors.ts';
import { BOOLEAN, columnChunk, int, pageHeader, schemaElement, struct, structListHeader, withTrailer } from './parquet.ts';
import { type ParquetFooter, readFooter, readRowGroup } from './parquet-footer.ts';
import { type Span, ThriftReader } from './thrift-reader.ts';

/** Thrift field ids from parquet.thrift. */
const FIELD = { chunksOfGroup: 1, childrenOfElement: 5, columnOrdersOfFile: 7 };

interface Edit extends Span {
  bytes: number[];
}

/** A vector in which no row is deleted. */
export function emptyVector({ description, schema, groups }: ParquetFooter, dataBytes: number): Buffer {
  const edits: Edit[] = [];
  const readerAt = (start: number, wanted: number): ThriftReader | undefined => {
    const reader = new ThriftReader(description, start);
    for (const { id } of reader.fields()) if (id === wanted) return reader;
    return undefined;
  };
  const append = (list: ThriftReader, { bytes }: Pick<Edit, 'bytes'>): Span[] => {
    const [start, items] = [list.at, list.items()];
    edits.push({ start, end: items[0]!.start, bytes: structListHeader(items.length + 1) }, { start: list.at, end: list.at, bytes });
    return items;
  };

  const column = { name: DELETED_COLUMN, type: BOOLEAN };
  const [root] = append(new ThriftReader(description, schema.start), schemaElement(column));
  const children = readerAt(root!.start, FIELD.childrenOfElement)!;
  edits.push({ start: children.at, bytes: int(children.number() + 1).bytes, end: children.at });
  const orders = readerAt(0, FIELD.columnOrdersOfFile);
  if (orders) append(orders, struct({ 1: struct({}) }));

  let offset = dataBytes;
  const pages = groups.map((group) => {
    const { rows } = readRowGroup(description, group);
    const bitmap = Buffer.alloc(Math.ceil(rows / 8));
    const page = Buffer.concat([pageHeader(rows, bitmap.length), bitmap]);
    append(readerAt(group.start, FIELD.chunksOfGroup)!, columnChunk(column, rows, { offset, length: page.length }));
    offset += page.length;
    return page;
  });
  return Buffer.concat([...pages, withTrailer(withEdits(description, edits))]);
}

function withEdits(original: Buffer, edits: Edit[]): Buffer[] {
  edits.sort((a, b) => a.start - b.start);
  const parts = edits.flatMap(({ start, bytes }, i) => [original.subarray(edits[i - 1]?.end ?? 0, start), Buffer.from(bytes)]);
  return [...parts, original.subarray(edits.at(-1)!.end)];
}

/** Each row group's bitmap, as a view of the vector, and its range of rows. */
function bitmapsOf(vector: Buffer, dataBytes: number): (Span & { bits: Buffer })[] {
  const { description, groups } = readFooter(vector);
  let row = 0;
  return groups.map((group) => {
    const { rows, chunks } = readRowGroup(description, group);
    const pageEnd = chunks.at(-1)!.end - dataBytes;
    row += rows;
    return { start: row - rows, end: row, bits: vector.subarray(pageEnd - Math.ceil(rows / 8), pageEnd) };
  });
}

/** Changes the vector in place. @param positions of live rows, ascending. Errors: RangeError. */
export function markDeleted(vector: Buffer, dataBytes: number, positions: readonly number[]): void {
  let next = 0;
  for (const { start, end, bits } of bitmapsOf(vector, dataBytes))
    for (; positions[next]! < end; next++) {
      const row = positions[next]! - start;
      if (row < 0 || bits[row >> 3]! & (1 << (row & 7))) throw new RangeError(`row ${positions[next]} is deleted already, or out of order`);
      bits[row >> 3]! |= 1 << (row & 7);
    }
  if (next < positions.length) throw new RangeError(`the file has no row ${positions[next]}`);
}

/** In ascending order. */
export function deletedPositions(vector: Buffer, dataBytes: number): number[] {
  const positions: number[] = [];
  for (const { start, bits } of bitmapsOf(vector, dataBytes))
    for (let at = 0; at < bits.length; at++)
      for (let byte = bits[at]!, row = start + 8 * at; byte > 0; byte >>= 1, row++) if (byte & 1) positions.push(row);
  return positions;
}
