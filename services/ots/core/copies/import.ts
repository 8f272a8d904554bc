/** An import of OSS objects into a new table: its stored state, and its descriptions. `Copy` and `CopyState` are shared with exports. */
import { quantity } from '../../../base/units.ts';
import type { ImportSource } from './requests.ts';
import { type Copy, type CopyState, copyArn, describeCopy, statusOf } from './task.ts';

/** A source object, pinned to the version that was listed. */
export interface SourceFile {
  readonly key: string;
  readonly size: number;
  readonly version: string;
  readonly modifiedAtMs: number;
}

/** A count of occurrences, with the first few as examples. */
export interface Tally {
  readonly count: number;
  readonly first: readonly string[];
}

/** The import's progress. Updated in the transaction that writes the items, so the table has exactly the lines or rows up to `file` and `records`. */
export interface ImportState extends CopyState {
  readonly source: ImportSource;
  /** The request's `TableCreationParameters`, kept only for display. */
  readonly parameters: unknown;
  /** The source objects at the time of the request; newer ones are ignored. `items` is the count in an export's manifest. */
  readonly found: { readonly files: number; readonly newestMs: number; readonly isExport: boolean; readonly items?: number | undefined };
  /** Features of the exported table that the new table lacks. */
  readonly lacks?: readonly string[] | undefined;
  /** The last file that was started. `files` counts the files started so far. */
  readonly file?: SourceFile;
  readonly files: number;
  /** How many records of `file` are done; undefined if all are. */
  readonly records?: number | undefined;
  /** Items that were not imported. */
  readonly errors: Tally;
  /** Items that replaced an earlier one with the same key. */
  readonly duplicates: Tally;
  /** Notes on the detected format of files. */
  readonly notes: Tally;
  readonly isRead?: boolean;
}

export type Import = Copy<ImportState>;

export const EMPTY_TALLY: Tally = { count: 0, first: [] };
/** The examples go into the workflow history, so they are few and short. */
const [EXAMPLES_MAX, EXAMPLE_LENGTH_MAX] = [10, 1_500];

export const addToTally = ({ count, first }: Tally, examples: readonly string[]): Tally => ({
  count: count + examples.length,
  first: [...first, ...examples.slice(0, EXAMPLES_MAX - first.length).map(shortened)],
});

/** Truncates text from a file, and escapes NUL, which Postgres cannot store. */
export const shortened = (text: string): string =>
  (text.length > EXAMPLE_LENGTH_MAX ? `${text.slice(0, EXAMPLE_LENGTH_MAX)}…` : text).replaceAll('\0', '\\0');

export const importedItemCount = ({ items, errors, duplicates }: ImportState): number => items - errors.count - duplicates.count;

/** A table that received only errors is removed, so that the import can be retried under the same name. */
export const keepsTable = (state: ImportState): boolean => importedItemCount(state) > 0 || state.errors.count === 0;

function linesOf({ count, first }: Tally, title: string): string[] {
  const more = count > first.length ? [`and ${count - first.length} more`] : [];
  return count === 0 ? [] : [`${title}:`, ...[...first, ...more].map((line) => `  ${line}`)];
}

/** Human-readable summary, once all files have been read (`isRead`). */
export function importMessage(state: ImportState): string {
  const { table, files, errors, duplicates, notes, lacks } = state;
  const read = quantity(files, 'file');
  return [
    keepsTable(state)
      ? `${table.name} has ${quantity(importedItemCount(state), 'item')} from ${read}`
      : `no item of ${read} could be imported, so the table ${table.name} was not made`,
    ...(lacks?.length && keepsTable(state) ? [`Unlike the exported table, it does not have: ${lacks.join(', ')}`] : []),
    ...linesOf(errors, `${quantity(errors.count, 'item')} could not be imported`),
    ...linesOf(duplicates, `${quantity(duplicates.count, 'item')} replaced an earlier item with the same key`),
    ...linesOf(notes, 'How the files were read'),
  ].join('\n');
}

export function summarizeImport(task: Import) {
  const { source, isCancelled } = task.state;
  const { TableArn, StartTime, EndTime } = describeCopy(task);
  return {
    ImportArn: copyArn('import', task),
    ImportStatus: isCancelled ? 'CANCELLED' : statusOf(task),
    S3BucketSource: { S3Bucket: source.bucket, S3KeyPrefix: source.prefix || undefined },
    InputFormat: source.format,
    TableArn,
    StartTime,
    EndTime,
  };
}

export function describeImport(task: Import) {
  const { state, failure } = task;
  const { compression, delimiter, header } = state.source;
  const isRemoved = failure !== null && !state.isRead;
  return {
    ...summarizeImport(task),
    ...describeCopy(task),
    InputCompressionType: compression,
    InputFormatOptions: delimiter || header ? { Csv: { Delimiter: delimiter, HeaderList: header } } : undefined,
    TableCreationParameters: state.parameters,
    ProcessedSizeBytes: state.bytes,
    ProcessedItemCount: state.items,
    ImportedItemCount: isRemoved ? 0 : importedItemCount(state),
    ErrorCount: state.errors.count,
    FailureCode: failure === null ? undefined : state.isRead ? 'ItemValidationError' : state.isCancelled ? 'Cancelled' : 'ImportFailed',
    // Feitian extensions, which Amazon's clients drop.
    DuplicateItemCount: state.duplicates.count,
    Message: state.isRead ? importMessage(state) : undefined,
  };
}
