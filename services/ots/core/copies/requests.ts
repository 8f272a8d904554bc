/** Parses `ExportTableToPointInTime` and `ImportTable`, whose buckets are in OSS. */
import { invalid } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { asNumber, asText } from '../json.ts';
import { tableNameOfArn } from '../requests/common.ts';

/** The objects of a bucket whose keys begin with `prefix`. */
export interface ObjectLocation {
  readonly bucket: string;
  readonly prefix: string;
}

export const formatObjectLocation = ({ bucket, prefix }: ObjectLocation): string => `oss://${bucket}/${prefix}`;

export interface ExportRequest extends ObjectLocation {
  readonly tableName: string;
  readonly atMs?: number | undefined;
}

export interface ImportSource extends ObjectLocation {
  /** Feitian's extension `WholeNames`: the prefix `a` matches the object `a` and those below `a/`, but not `ab`. */
  readonly hasWholeNames: boolean;
  readonly format: 'DYNAMODB_JSON' | 'CSV';
  /** For display only: compression is detected from the first bytes of each file. */
  readonly compression: string;
  readonly delimiter?: string | undefined;
  /** Column names. If given, the first row of each file is an item too. */
  readonly header?: readonly string[] | undefined;
}

const BUCKET = /^[a-z0-9A-Z][\w.-]*$/;
/** An object key has up to 1,024 bytes. An export's prefix must be shorter, because the export appends its own file names. */
const [KEY_BYTES_MAX, EXPORT_PREFIX_BYTES_MAX] = [1_024, 900];
const NO_ION = 'Feitian does not support the format ION. Use DYNAMODB_JSON';

function readLocation(fields: Fields, prefixField: string, bytesMax: number): ObjectLocation {
  const [bucket, prefix = ''] = [fields.require('S3Bucket').text('S3Bucket', { max: 255 }), fields.text(prefixField)];
  fields.throwIfInvalid();
  if (!BUCKET.test(bucket!)) throw invalid(`S3Bucket is not the name of a bucket: ${bucket}`);
  if (prefix.includes('\0') || Buffer.byteLength(prefix) > bytesMax)
    throw invalid(`${prefixField} can have up to ${bytesMax} bytes, and no NUL`);
  return { bucket: bucket!, prefix };
}

export function parseExport(fields: Fields): ExportRequest {
  const format = fields.require('TableArn').oneOf('ExportFormat', ['DYNAMODB_JSON', 'ION']);
  const type = fields.oneOf('ExportType', ['FULL_EXPORT', 'INCREMENTAL_EXPORT']);
  const location = readLocation(fields, 'S3Prefix', EXPORT_PREFIX_BYTES_MAX);
  if (format === 'ION') throw invalid(NO_ION);
  if (type === 'INCREMENTAL_EXPORT' || fields.has('IncrementalExportSpecification'))
    throw invalid('Feitian has no incremental exports. Make a full export, or read the stream of the table');
  if (fields.has('FilterSpecification')) throw invalid('Feitian exports only whole tables. Leave out FilterSpecification');
  if (fields.has('S3SseAlgorithm') || fields.has('S3SseKmsKeyId'))
    throw invalid('Feitian does not encrypt exports, so it refuses S3SseAlgorithm and S3SseKmsKeyId');
  const atMs = fields.has('ExportTime') ? asNumber(fields.raw('ExportTime')) * 1_000 : undefined;
  return { ...location, tableName: tableNameOfArn(fields, 'TableArn'), atMs };
}

/** Parses all of `ImportTable` except `TableCreationParameters`. */
export function parseImportSource(fields: Fields): ImportSource {
  fields.require('S3BucketSource', 'InputFormat', 'TableCreationParameters');
  const format = fields.oneOf('InputFormat', ['DYNAMODB_JSON', 'ION', 'CSV'])!;
  const compression = fields.oneOf('InputCompressionType', ['GZIP', 'ZSTD', 'NONE']) ?? 'NONE';
  const csv = fields.object('InputFormatOptions')?.object('Csv');
  const delimiter = csv?.oneOf('Delimiter', [',', ';', ':', '|', '\t', ' ']);
  const header = csv?.list('HeaderList', { min: 1, max: 255 })?.map(asText);
  fields.throwIfInvalid();
  if (format === 'ION') throw invalid(`${NO_ION} or CSV`);
  if (csv && format !== 'CSV') throw invalid('InputFormatOptions can only be given for the format CSV');
  const source = fields.object('S3BucketSource')!;
  const hasWholeNames = source.boolean('WholeNames') ?? false;
  return { ...readLocation(source, 'S3KeyPrefix', KEY_BYTES_MAX), hasWholeNames, format, compression, delimiter, header };
}
