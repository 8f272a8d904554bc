/** Writes a position delete file of Apache Iceberg. Its size follows from the number of rows, so a manifest can list it without reading anything. */
import { BYTE_ARRAY, dictionaryHeader, INT64, PARQUET_MAGIC, pageHeader, parquetFooter, RLE_DICTIONARY, varint } from './parquet.ts';

/** The specification reserves these ids. */
export const FILE_PATH_FIELD_ID = 2_147_483_546;
const COLUMNS = [
  { name: 'file_path', type: BYTE_ARRAY, fieldId: FILE_PATH_FIELD_ID },
  { name: 'pos', type: INT64, fieldId: 2_147_483_545 },
];
const POSITION_BYTES = 8;

/** The bytes before and after the positions. */
function frameOf(location: string, rows: number): [Uint8Array, Uint8Array] {
  const value = Buffer.concat([Buffer.alloc(4), Buffer.from(location)]);
  value.writeUInt32LE(value.length - 4);
  const dictionary = Buffer.concat([dictionaryHeader(1, value.length), value]);
  // The bit width, and one run of the index 0.
  const run = Buffer.from([1, ...varint(2 * rows), 0]);
  const paths = Buffer.concat([dictionary, pageHeader(rows, run.length, RLE_DICTIONARY), run]);
  const header = pageHeader(rows, POSITION_BYTES * rows);
  const columns = [
    { offset: PARQUET_MAGIC.length, length: paths.length, dictionaryBytes: dictionary.length },
    { offset: PARQUET_MAGIC.length + paths.length, length: header.length + POSITION_BYTES * rows },
  ];
  return [Buffer.concat([PARQUET_MAGIC, paths, header]), parquetFooter(COLUMNS, [{ rows, columns }])];
}

export const positionDeletesBytes = (location: string, rows: number): number =>
  frameOf(location, rows).reduce((sum, { length }) => sum + length, POSITION_BYTES * rows);

/** @param location of the data file. @param positions ascending */
export function positionDeletes(location: string, positions: readonly number[]): Buffer {
  const [before, after] = frameOf(location, positions.length);
  const values = Buffer.alloc(POSITION_BYTES * positions.length);
  for (const [i, position] of positions.entries()) values.writeUIntLE(position, POSITION_BYTES * i, 6);
  return Buffer.concat([before, values, after]);
}
