/** Parses the footer of a Parquet file: its columns, and the byte range of each column in each row group. */
import { PARQUET_MAGIC, TRAILER_BYTES } from './parquet.ts';
import { columnsOf, type ParquetColumn } from './parquet-schema.ts';
import { type Span, ThriftReader } from './thrift-reader.ts';

/** Thrift field ids from parquet.thrift, for the fields that are read here. `CHUNK.facts` is the field `meta_data`. */
const FILE = { schema: 2, rows: 3, groups: 4, metadata: 5, encryption: 8 };
const GROUP = { chunks: 1, rows: 3 };
const CHUNK = { facts: 3 };
const COLUMN_METADATA = { bytes: 7, data: 9, dictionary: 11, statistics: 12, bloomFilter: 14 };
const STATISTICS = { nulls: 3, max: 5, min: 6 };
const KEY_VALUE = { key: 1, value: 2 };
const ENCRYPTED_MAGIC = 'PARE';
/** The lowest valid dictionary offset. Some writers store zero if there is no dictionary. */
const DICTIONARY_START_MIN = PARQUET_MAGIC.length;

export interface ParquetFooter {
  /** The Thrift-encoded FileMetaData. Each `Span` below is a byte range in this buffer. */
  description: Buffer;
  columns: ParquetColumn[];
  schema: Span;
  rows: Span;
  groupList: Span;
  groups: Span[];
  /** The writer's key-value metadata. */
  metadata: Span[];
}

export interface RowGroup {
  rows: number;
  /** In the order of `columns`. */
  chunks: ColumnChunk[];
}

/** The values of one column in a row group. */
export interface ColumnChunk {
  /** Byte range of the chunk in the file. */
  start: number;
  end: number;
  min?: Buffer;
  max?: Buffer;
  nulls?: number;
  /** Span of the field `bloom_filter_offset` in the metadata. */
  bloomFilter?: Span;
}

/** @param end the last bytes of the file, including the whole footer. Throws RangeError if the footer can't be parsed. */
export function readFooter(end: Buffer): ParquetFooter {
  const magic = end.subarray(-PARQUET_MAGIC.length);
  if (String(magic) === ENCRYPTED_MAGIC) throw new RangeError('it is encrypted');
  if (!PARQUET_MAGIC.equals(magic)) throw new RangeError('it does not end as a Parquet file');
  const length = end.readUInt32LE(end.length - TRAILER_BYTES);
  if (end.length < length + TRAILER_BYTES) throw new RangeError('its description is not complete');
  const description = end.subarray(end.length - TRAILER_BYTES - length, -TRAILER_BYTES);
  const reader = new ThriftReader(description);
  const spans: { schema?: Span; rows?: Span; groupList?: Span } = {};
  let columns: ParquetColumn[] = [];
  let groups: Span[] = [];
  let metadata: Span[] = [];
  for (const { id, start } of reader.fields()) {
    if (id === FILE.encryption) throw new RangeError('it is encrypted');
    if (id === FILE.schema) {
      columns = columnsOf(description, reader.items());
      spans.schema = { start, end: reader.at };
    } else if (id === FILE.rows) {
      reader.number();
      spans.rows = { start, end: reader.at };
    } else if (id === FILE.groups) {
      groups = reader.items();
      spans.groupList = { start, end: reader.at };
    } else if (id === FILE.metadata) metadata = reader.items();
  }
  const { schema, rows, groupList } = spans;
  if (!schema || !rows || !groupList || groupList.start < rows.end) throw new RangeError('its description is damaged');
  return { description, columns, schema, rows, groupList, groups, metadata };
}

export function metadataValue({ description, metadata }: ParquetFooter, key: string): string | undefined {
  for (const { start } of metadata) {
    const reader = new ThriftReader(description, start);
    let isWanted = false;
    for (const { id } of reader.fields()) {
      if (id === KEY_VALUE.key) isWanted = String(reader.text()) === key;
      else if (id === KEY_VALUE.value && isWanted) return String(reader.text());
    }
  }
  return undefined;
}

/** A string that is equal for files whose columns are stored alike. */
export const schemaKey = ({ description, schema }: ParquetFooter): string => description.toString('latin1', schema.start, schema.end);

export function readRowGroup(description: Buffer, { start }: Span): RowGroup {
  const reader = new ThriftReader(description, start);
  const group: RowGroup = { rows: 0, chunks: [] };
  for (const { id } of reader.fields()) {
    if (id === GROUP.chunks) group.chunks = reader.items().map((chunk) => readChunk(description, chunk));
    else if (id === GROUP.rows) group.rows = reader.number();
  }
  return group;
}

function readChunk(description: Buffer, span: Span): ColumnChunk {
  const reader = new ThriftReader(description, span.start);
  const chunk: ColumnChunk = { start: 0, end: 0 };
  let [bytes, dictionary] = [0, 0];
  for (const outer of reader.fields()) {
    if (outer.id !== CHUNK.facts) continue;
    for (const { id, start } of reader.fields()) {
      if (id === COLUMN_METADATA.bytes) bytes = reader.number();
      else if (id === COLUMN_METADATA.data) chunk.start = reader.number();
      else if (id === COLUMN_METADATA.dictionary) dictionary = reader.number();
      else if (id === COLUMN_METADATA.bloomFilter) {
        reader.number();
        chunk.bloomFilter = { start, end: reader.at };
      } else if (id === COLUMN_METADATA.statistics)
        for (const { id: bound } of reader.fields()) {
          if (bound === STATISTICS.max) chunk.max = reader.text();
          else if (bound === STATISTICS.min) chunk.min = reader.text();
          else if (bound === STATISTICS.nulls) chunk.nulls = reader.number();
        }
    }
  }
  if (dictionary >= DICTIONARY_START_MIN) chunk.start = Math.min(chunk.start, dictionary);
  chunk.end = chunk.start + bytes;
  return chunk;
}
