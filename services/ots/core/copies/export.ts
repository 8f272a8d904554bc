/** An export of a table to OSS: its stored state, its description for clients, and its manifests. A `Copy` is an export or an import. */
import { tableArn } from '../describe.ts';
import type { ExportedTable } from './exported-table.ts';
import { formatObjectLocation, type ObjectLocation } from './requests.ts';
import { type Copy, type CopyState, copyArn, describeCopy, statusOf } from './task.ts';

/** An exported Postgres snapshot. It stays valid while a frontend keeps its transaction open. */
export interface Snapshot {
  readonly id: string;
  /** The value of `pg_current_snapshot()`. Postgres reuses ids after a restart, so the id alone may name another snapshot. */
  readonly sees: string;
  readonly atMs: number;
}

/** A finished file in Pangu, at the path `from`, which is later published as the object `name` in the export's directory. */
export interface StagedFile {
  readonly from: string;
  readonly name: string;
}

export interface DataFile extends StagedFile {
  readonly items: number;
  readonly textBytes: number;
  readonly md5: string;
}

/** Invariant: `files` contain exactly the items of `snapshot` up to the key `after`. */
export interface ExportState extends CopyState, ObjectLocation {
  /** The table's definition at the time of the request. */
  readonly definition: ExportedTable;
  readonly snapshot?: Snapshot | undefined;
  readonly after?: string | undefined;
  /** Cleared when the export ends. */
  readonly files: readonly DataFile[];
  /** Set once all items are in `files`. */
  readonly manifests?: readonly StagedFile[];
  /** Whether the snapshot was taken later than the request. */
  readonly isLate?: boolean;
}

export type Export = Copy<ExportState>;

const FILES_MANIFEST = 'manifest-files.json';
export const SUMMARY_MANIFEST = 'manifest-summary.json';

export const asDirectory = (prefix: string): string => (prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`);

export const directoryOf = ({ id, state }: Export): string => `${asDirectory(state.prefix)}AWSDynamoDB/${id}/`;

export const summarizeExport = (task: Export) => ({
  ExportArn: copyArn('export', task),
  ExportStatus: statusOf(task),
  ExportType: 'FULL_EXPORT',
});

export function describeExport(task: Export) {
  const { bucket, prefix, snapshot, items, bytes, isCancelled } = task.state;
  const isComplete = statusOf(task) === 'COMPLETED';
  return {
    ...summarizeExport(task),
    ...describeCopy(task),
    ExportFormat: 'DYNAMODB_JSON',
    ExportTime: snapshot && snapshot.atMs / 1_000,
    S3Bucket: bucket,
    S3Prefix: prefix || undefined,
    FailureCode: task.failure === null ? undefined : isCancelled ? 'Cancelled' : 'ExportFailed',
    ExportManifest: isComplete ? directoryOf(task) + SUMMARY_MANIFEST : undefined,
    ItemCount: isComplete ? items : undefined,
    BilledSizeBytes: isComplete ? bytes : undefined,
  };
}

export function exportMessage(task: Export): string {
  const { bucket, table, snapshot, isLate } = task.state;
  const late = isLate ? '\nThat is later than the request, because the export had to wait or to begin again.' : '';
  return `${formatObjectLocation({ bucket, prefix: directoryOf(task) })} has ${table.name} as it was at ${new Date(snapshot!.atMs).toISOString()}${late}`;
}

export function manifestsOf(task: Export, nowMs: number): Record<string, string> {
  const { table, definition, bucket, prefix, snapshot, files, items, bytes } = task.state;
  const directory = directoryOf(task);
  const summary = {
    version: '2020-06-30',
    exportArn: copyArn('export', task),
    startTime: task.createdAt,
    endTime: new Date(nowMs),
    tableArn: tableArn(table.name),
    tableId: table.uuid,
    exportTime: new Date(snapshot!.atMs),
    s3Bucket: bucket,
    s3Prefix: prefix || null,
    s3SseAlgorithm: null,
    s3SseKmsKeyId: null,
    manifestFilesS3Key: directory + FILES_MANIFEST,
    billedSizeBytes: bytes,
    itemCount: items,
    outputFormat: 'DYNAMODB_JSON',
    exportType: 'FULL_EXPORT',
    feitianTable: definition,
  };
  const lines = files.map(({ name, items, md5 }) => ({ itemCount: items, md5Checksum: md5, dataFileS3Key: directory + name }));
  return {
    [SUMMARY_MANIFEST]: `${JSON.stringify(summary)}\n`,
    [FILES_MANIFEST]: lines.map((line) => `${JSON.stringify(line)}\n`).join(''),
  };
}
