/** Writes Iceberg's manifest list and manifest (format version 2) for the files of one table version. A file's `ranges` are its column statistics. */

import { dataFileOf, vectorAt } from '../../base/deletion-vectors.ts';
import { FILE_PATH_FIELD_ID, positionDeletesBytes } from '../../datasets/client.ts';
import { storedRowsOf } from '../core/deleted-share.ts';
import type { TableFile } from '../core/stored-table.ts';
import { type AvroRecord, type AvroSchema, type AvroValue, avroFile } from './avro.ts';
import { boundOf } from './bound.ts';
import { deletesLocation, fileLocation, metadataLocation, type TableVersion } from './locations.ts';
import type { Schema } from './schema.ts';

const field = (id: number, name: string, type: AvroSchema) => ({ name, type, 'field-id': id });
const optional = (id: number, name: string, type: AvroSchema) => ({ name, type: ['null', type] as const, default: null, 'field-id': id });

/** A map keyed by column id, encoded as an array because Avro maps allow only string keys. */
function byColumn(keyId: number, valueId: number, value: AvroSchema): AvroSchema {
  const fields = [field(keyId, 'key', 'int'), field(valueId, 'value', value)];
  return { type: 'array', logicalType: 'map', items: { type: 'record', name: `k${keyId}_v${valueId}`, fields } };
}

const DATA_FILE: AvroRecord = {
  type: 'record',
  name: 'r2',
  fields: [
    field(134, 'content', 'int'),
    field(100, 'file_path', 'string'),
    field(101, 'file_format', 'string'),
    field(102, 'partition', { type: 'record', name: 'r102', fields: [] }),
    field(103, 'record_count', 'long'),
    field(104, 'file_size_in_bytes', 'long'),
    optional(109, 'value_counts', byColumn(119, 120, 'long')),
    optional(110, 'null_value_counts', byColumn(121, 122, 'long')),
    optional(125, 'lower_bounds', byColumn(126, 127, 'bytes')),
    optional(128, 'upper_bounds', byColumn(129, 130, 'bytes')),
  ],
};

const ENTRY: AvroRecord = {
  type: 'record',
  name: 'manifest_entry',
  fields: [
    field(0, 'status', 'int'),
    optional(1, 'snapshot_id', 'long'),
    optional(3, 'sequence_number', 'long'),
    optional(4, 'file_sequence_number', 'long'),
    field(2, 'data_file', DATA_FILE),
  ],
};

const MANIFEST_LIST_ENTRY: AvroRecord = {
  type: 'record',
  name: 'manifest_file',
  fields: [
    field(500, 'manifest_path', 'string'),
    ...[field(501, 'manifest_length', 'long'), field(502, 'partition_spec_id', 'int'), field(517, 'content', 'int')],
    ...[field(515, 'sequence_number', 'long'), field(516, 'min_sequence_number', 'long'), field(503, 'added_snapshot_id', 'long')],
    ...[field(504, 'added_files_count', 'int'), field(505, 'existing_files_count', 'int'), field(506, 'deleted_files_count', 'int')],
    ...[field(512, 'added_rows_count', 'long'), field(513, 'existing_rows_count', 'long'), field(514, 'deleted_rows_count', 'long')],
  ],
};

const ADDED = 1;

export interface VersionFiles extends TableVersion {
  schema: Schema;
  files: readonly TableFile[];
}

type ManifestKind = 'files' | 'deletes';
type Entry = { record_count: number } & Record<string, AvroValue>;

/** Each entry has the snapshot's sequence number, and position deletes apply to data files with the same one. */
function entriesOf({ id, schema, files }: VersionFiles, kind: ManifestKind): Entry[] {
  const types = new Map(schema.fields.map((column) => [column.id, column.type]));
  return files.flatMap((file): Entry | [] => {
    const [vector, location, rows] = [vectorAt(file.path), fileLocation(id, dataFileOf(file.path)), storedRowsOf(file)];
    const data = { content: 0, file_path: location, record_count: rows, file_size_in_bytes: vector?.dataBytes ?? file.size };
    if (kind === 'files') return { ...data, ...statistics({ ...file, rows }, types) };
    if (!vector) return [];
    const bounds = [{ key: FILE_PATH_FIELD_ID, value: Buffer.from(location) }];
    const sizes = { record_count: vector.deletedRows, file_size_in_bytes: positionDeletesBytes(location, vector.deletedRows) };
    return { content: 1, file_path: deletesLocation(id, file.path), ...sizes, lower_bounds: bounds, upper_bounds: bounds };
  });
}

export function manifest(state: VersionFiles, kind: ManifestKind = 'files'): Buffer {
  const { version, schema } = state;
  const rows = entriesOf(state, kind).map((file) => ({
    status: ADDED,
    snapshot_id: version,
    data_file: { ...file, file_format: 'PARQUET', partition: {} },
  }));
  const metadata = { 'partition-spec': '[]', 'partition-spec-id': '0', 'format-version': '2', content: kind === 'files' ? 'data' : kind };
  return avroFile(ENTRY, { schema: JSON.stringify(schema), 'schema-id': String(schema['schema-id']), ...metadata }, rows);
}

function statistics({ rows, ranges }: TableFile, types: ReadonlyMap<number, unknown>): Record<string, AvroValue> {
  const known = Object.entries(ranges ?? {}).flatMap(([key, range]) => {
    const type = types.get(Number(key));
    return typeof type === 'string' ? [{ key: Number(key), type, ...range }] : [];
  });
  const bounds = (end: 'lower' | 'upper', limit: 'min' | 'max') =>
    known.flatMap(({ key, type, [limit]: text }) => {
      const value = text === undefined ? undefined : boundOf(type, text, end);
      return value ? [{ key, value }] : [];
    });
  return {
    value_counts: known.map(({ key }) => ({ key, value: rows })),
    null_value_counts: known.map(({ key, nulls }) => ({ key, value: nulls })),
    lower_bounds: bounds('lower', 'min'),
    upper_bounds: bounds('upper', 'max'),
  };
}

export function manifestList(state: VersionFiles): Buffer {
  const { version } = state;
  const listed = (['files', 'deletes'] as const).flatMap((kind, content) => {
    const files = entriesOf(state, kind);
    if (files.length === 0) return [];
    const rows = files.reduce((sum, file) => sum + file.record_count, 0);
    return {
      ...{ manifest_path: metadataLocation(state, kind), manifest_length: manifest(state, kind).length, partition_spec_id: 0, content },
      ...{ sequence_number: version, min_sequence_number: version, added_snapshot_id: version },
      ...{ added_files_count: files.length, existing_files_count: 0, deleted_files_count: 0 },
      ...{ added_rows_count: rows, existing_rows_count: 0, deleted_rows_count: 0 },
    };
  });
  const metadata = { 'snapshot-id': String(version), 'sequence-number': String(version), 'format-version': '2' };
  return avroFile(MANIFEST_LIST_ENTRY, metadata, listed);
}
