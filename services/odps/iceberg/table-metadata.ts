import { leavesOf } from '../../base/column-type.ts';
import { scalarName } from '../../base/stored-type.ts';
import { typeInFiles } from '../core/column-form.ts';
import { NESTED_FIELDS_MAX } from '../core/field-numbers.ts';
import type { TableHistory } from '../store/read-history.ts';
import { metadataLocation, tableLocation } from './locations.ts';
import { fitsIceberg, nameMapping, type Schema, schemaOf } from './schema.ts';

/**
 * Builds Iceberg table metadata. Each table version (in `states`) is a snapshot with all its files, and its number is the snapshot
 * id. `columns` has each schema that the table has had, valid for the versions below `until`. Snapshots have no parents, because clients could
 * otherwise read incrementally between two, and would miss deleted rows. There is no partition spec: clients prune the same files by their column
 * bounds. Errors: BadRequestException if Iceberg lacks the type of a column.
 */
export function tableMetadata({ id, version, comment, columns, states }: TableHistory): object {
  const current = columns.length - 1;
  const schemaVersions = columns
    // Omit past versions with types that Iceberg lacks, so that the current one stays readable.
    .map((each, i) => ({ ...each, schema: i === current || fitsIceberg(each.columns) ? schemaOf(each.columns, i) : undefined }))
    .filter(({ until }) => states[0]!.version < until);
  const snapshots = states.flatMap((state) => {
    const { schema } = schemaVersions.find(({ until }) => state.version < until)!;
    return schema ? [snapshotOf(id, state, schema)] : [];
  });
  const readable = schemaVersions.flatMap((each) => (each.schema ? each.columns : []));
  // Only version 3 has nanoseconds, and fewer engines read it. The manifests of version 2 stay valid, as in a table that was upgraded.
  const hasNanoseconds = readable.some((column) => leavesOf(typeInFiles(column)).some((leaf) => scalarName(leaf) === 'TIMESTAMP_NS'));
  return {
    ...(hasNanoseconds ? { 'format-version': 3, 'next-row-id': 0 } : { 'format-version': 2 }),
    'table-uuid': id,
    location: tableLocation(id),
    'last-sequence-number': version,
    'last-updated-ms': states.at(-1)!.atMs,
    'last-column-id': (Math.max(...readable.map((column) => column.id)) + 1) * NESTED_FIELDS_MAX - 1,
    schemas: schemaVersions.flatMap(({ schema }) => schema ?? []),
    'current-schema-id': current,
    'partition-specs': [{ 'spec-id': 0, fields: [] }],
    'default-spec-id': 0,
    'last-partition-id': 999,
    'sort-orders': [{ 'order-id': 0, fields: [] }],
    'default-sort-order-id': 0,
    properties: {
      'schema.name-mapping.default': JSON.stringify(nameMapping([...new Map(readable.map((column) => [column.id, column])).values()])),
      ...(comment === null ? {} : { comment }),
    },
    'current-snapshot-id': version,
    refs: { main: { type: 'branch', 'snapshot-id': version } },
    snapshots,
    'snapshot-log': snapshots.map((each) => ({ 'snapshot-id': each['snapshot-id'], 'timestamp-ms': each['timestamp-ms'] })),
  };
}

const snapshotOf = (id: string, { version, atMs }: TableHistory['states'][number], schema: Schema) => ({
  'snapshot-id': version,
  'sequence-number': version,
  'timestamp-ms': atMs,
  'manifest-list': metadataLocation({ id, version }, 'manifests'),
  summary: { operation: 'append' },
  'schema-id': schema['schema-id'],
});
