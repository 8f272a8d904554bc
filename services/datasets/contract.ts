/** The types that users of datasets share: errors, input formats, columns, and how a table's files are read. Jobs store them in their plans. */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import type { Notes } from '../base/notes.ts';
import { parseArea } from './core/cell-area.ts';

/** Formats whose schema is inferred from the data. Parquet stores its own. */
export type TextFormat = 'csv' | 'json';

/** Each of these is also an error code of Fuxi, so a job fails with the same code. */
export const DATASET_CODES = ['InvalidJob', 'InputNotFound', 'InputCorrupt', 'ProgramNotFound', 'ProgramFailed', 'StorageFailed'] as const;
export type DatasetCode = (typeof DATASET_CODES)[number];

export class DatasetError extends FeitianError<DatasetCode> {
  static readonly codes = DATASET_CODES;
}

export interface TableColumn {
  name: string;
  /** JSON and Parquet: the name in the files, if it differs. */
  key?: string;
  type: string;
  /** The value comes from the file's path, as in `year=2026`. */
  isOfPath?: true;
  /** Parquet: a virtual column that DuckDB computes, such as `file_row_number`. */
  isVirtual?: true;
  /** The alternative type of a text column, used by queries that calculate with the column. Values then lose their formatting: 1.10 becomes 1.1. */
  also?: string;
  /** The CSV file's number format when the column is read as its `also` type, if that format differs from SQL's. */
  alsoWritten?: NumberSpelling;
  dates?: RegionalDates | undefined;
  /** The text has ISO times, in JSON perhaps under a nested key. */
  times?: IsoTimes | undefined;
  /** JSON: the nested keys with such dates, or with a list or map of them. */
  nestedDates?: (RegionalDates & { name: string; isMap?: true })[];
  /** JSON: the keys of its objects are known only from samples. */
  mayLackKeys?: true;
  /** The column was switched to its `also` type, or to dates, because the query needs it. */
  isNeeded?: true;
  /** The user set the type, so it was not inferred. */
  isGiven?: true;
  /** Integers appear both as 5 and as 5.0; a text column reads both as 5. For Parquet: some files store the column as doubles. */
  isMixed?: true;
  /** Parquet: the files store the column in different types, so each is cast to `type` on its own. */
  isWidened?: true;
  /** A function's objects with different keys or types of numbers: SQL that gives each as the JSON that it was, or why there is none. */
  asJson?: { sql: string } | { problem: string };
  /** A task's table: no row has a value here. */
  hasOnlyNulls?: true;
  /** A task's table: the column has values, and all are the number 0. */
  hasOnlyZeros?: true;
  /** Why the column is text: an example value that fits no other type, and its location. */
  because?: string;
  /** A text column of a sheet: some of its cells are numbers or dates, which it has in SQL's spelling. */
  hasValueCells?: true;
  /** The format of the values, if it differs from SQL's. It is not applied to a sheet's number and date cells. */
  written?: Spelling;
}

/** Dates in a locale's format, in a column of text (core/regional-dates.ts). */
export interface RegionalDates {
  example: string;
  /** Those of `strptime` that fit all known values. */
  formats: string[];
  /** The values can't be converted when they are read, as in the table of a task. So a query may not order them. */
  staysText?: true;
}

/** Times such as `2026-01-14T09:30:00Z`, in a column of text (core/iso-times.ts). */
export interface IsoTimes {
  shape: string;
  /** Some of the known values have another shape. */
  isMixed?: true;
  /** Only the least and the greatest values are known. */
  isOfBounds?: true;
}

/** A locale's number format (a "spelling"), as in `1.234,50`. `thousands` is empty if digits are not grouped. */
export interface NumberSpelling {
  decimal: string;
  thousands: string;
}

export type Spelling = { dateFormat: string } | NumberSpelling;

/** The dialect and layout of a CSV file. */
export interface CsvForm {
  /** One ASCII character, or empty if the table has a single column. */
  delimiter: string;
  /** Quotes inside values are escaped as `\"`. */
  backslash?: true;
  /** The file is a sheet, and only its text is quoted. */
  typed?: true;
  /** Bytes to skip before the table starts. */
  skip: number;
  header: boolean;
  /** For each cell of a row, its index in the table's `columns`. */
  columns: number[];
  /** The row that is left out as a total. The header is row 1. */
  totalRow?: number | undefined;
  /** No sample had the end of the file, so its reader checks that for a total. */
  isEndUnseen?: true;
}

export interface TableReading extends Notes {
  columns: TableColumn[];
  /** @default UTF-8 */
  encoding?: string;
  /** CSV: the distinct forms of the files. */
  forms?: CsvForm[];
  /** CSV: each file's index into `forms`, by file index. Absent if all have the first form. */
  formOf?: number[];
  /** The same for the members of zip files, by path. */
  formOfMember?: Record<string, number>;
  /** Set if there are workbooks or zip files. */
  archive?: PlannedArchives;
  /** All files are workbooks, which are read as CSV. */
  isWorkbook?: true;
  /** JSON: indexes of the files that can't be split, because not every object is on its own line. */
  uncut?: number[];
  /** There are no rows, so no value has shown a type (duckdb/empty-tables.ts). */
  isEmpty?: true;
  /** The schema was inferred from samples only. */
  sampled?: true;
  originals?: OriginalTypes;
}

/** What is read of each workbook and zip file. `encoding` is also that of the names which are not UTF-8. */
export type ArchiveChoice = Pick<TableOptions, 'sheet' | 'member' | 'range' | 'table' | 'encoding'>;

export interface PlannedArchives extends ArchiveChoice {
  /** Sheets are read as typed CSV. Absent in a plan of release 0.4, whose offsets and paths hold only for the text and the names of that release. */
  isTyped?: true;
}

/** Where a Python function's table describes the types that its columns had in Arrow and pandas. */
export interface OriginalTypes {
  /** One file for each distinct description. */
  files: { path: string; size: number }[];
  /** The columns that have values in a file without a description. */
  plain: string[];
  /** Changes with the descriptions and `plain`, but not with the paths. */
  hash: string;
}

export interface SqlView {
  name: string;
  query: string;
}

/** A query with the views that it reads, in dependency order. */
export interface QueryText {
  sql: string;
  views?: SqlView[];
}

/** The user's options for reading a table (`table` in a job document). Everything else is inferred. */
export const tableOptionsSchema = z
  .strictObject({
    /** Any ASCII character except letters, digits, quotes and the backslash. */
    delimiter: z
      .string()
      .regex(/^[\t !#-&(-/:-@[\]^`{-~]$/, 'must be one character, such as ";", and no letter, digit, quote or backslash')
      .optional()
      .describe('The field separator of `csv`.'),
    header: z.boolean().optional().describe('Whether the first row of `csv` names the columns.'),
    titleRows: z.int().min(0).max(100).optional().describe('How many rows of `csv` stand above the header, not counting blank ones.'),
    encoding: z
      .string()
      .refine(isEncoding, 'must be an encoding such as "windows-1252", "gb18030" or "utf-16le"')
      .optional()
      .describe('The encoding of files without a byte-order mark, also of `lines`, such as `windows-1252`. Default: UTF-8'),
    /** By column: a DuckDB type, or `mixed` (see `TableColumn.isMixed`). */
    types: z
      .record(
        z.string().min(1),
        z.string().regex(/^[A-Za-z][A-Za-z0-9 _]*(\([0-9]+(, *[0-9]+)?\))?$/, 'must be a type such as "text" or "decimal(18,2)"'),
      )
      .optional()
      .describe('DuckDB types by column, such as `text` or `decimal(18,2)`.'),
    /** A format for DuckDB's `strptime`. */
    dateFormat: z
      .string()
      .regex(/%/, 'must be a format such as "%d/%m/%Y"')
      .optional()
      .describe('How dates of `csv` are written, such as `%d.%m.%Y`.'),
    decimal: z.enum(['.', ','], 'must be "." or ","').optional().describe('The decimal separator of numbers in `csv`.'),
    thousands: z.enum(['.', ',', "'", ' '], `must be ".", ",", "'" or " "`).optional(),
    sheet: z.string().min(1).optional().describe('The sheet of a workbook, if several have data.'),
    member: z.string().min(1).optional().describe('The files to read in a zip file, such as `orders.csv` or `sales-*.csv`.'),
    range: z
      .string()
      .refine((text) => parseArea(text) !== undefined, 'must be cells such as "B3:F20", "B3:F" or "3:20", without the name of a sheet')
      .optional()
      .describe('The cells to read of a sheet, with the header, such as `B3:F20` or `B3:F`.'),
    table: z.string().min(1).optional().describe('The name of a table in a workbook.'),
    headerRows: z.int().min(1).max(10).optional().describe('How many rows of `csv` are the header. Their cells are joined into names.'),
    keepTotals: z.boolean().optional().describe('Whether rows of `csv` that are totals of other rows are read as data. Default: false'),
  })
  .refine(({ decimal, thousands }) => decimal === undefined || decimal !== thousands, {
    path: ['thousands'],
    error: 'must differ from the decimal separator',
  })
  .refine(({ header, headerRows }) => header !== false || headerRows === undefined, {
    path: ['headerRows'],
    error: 'needs a header, but "header" is false',
  })
  .refine(({ table, range, titleRows, header }) => table === undefined || (range === undefined && !titleRows && header !== false), {
    path: ['table'],
    error: 'has its own range and header, so it goes with no range, title rows or "header": false',
  });
export type TableOptions = z.output<typeof tableOptionsSchema>;

/** A plain `utf-16` does not say which byte comes first. */
function isEncoding(name: string): boolean {
  return /^[a-z0-9_:.-]+$/i.test(name) && !/^utf-?16$/i.test(name);
}

export type RecordFormat = { kind: 'lines' } | { kind: 'fixed'; bytes: number };
/** Files that are tables. Only SQL reads and writes them. */
export const TABLE_FORMATS = ['csv', 'json', 'parquet'] as const;
export type TableFormat = (typeof TABLE_FORMATS)[number];
/** `file`: each record is a whole file. */
export type InputFormat = RecordFormat | { kind: TableFormat | 'file' };

/** How a task's input is divided: the Pangu path of a JSON `SplitsFile`, or the `SplitsFile` itself if it is short, which saves a write and a read. */
export type Splits = string | SplitsFile;

/**
 * `instances` has each instance's ranges, as `[file index, offset, length]`. A record belongs to the range that contains its first byte. A range can
 * be empty only with the format `file`.
 */
export interface SplitsFile {
  files: string[];
  /** The version of each file (`versionOf` in services/datasets/files-contract.ts). A reader fails if it finds another one. An empty version is not checked. */
  versions?: string[];
  /** File sizes in bytes. Set if the ranges count something other than bytes. */
  sizes?: number[];
  /** For a job that copies files (the operator `copy`): each file's name below the destination directory. */
  names?: string[];
  /** The declared encoding of lines. */
  encoding?: string | undefined;
  /** How the files are read as a table. Absent in plans of older versions, and for other formats. */
  table?: TableReading;
  instances: [number, number, number][][];
  /** `table` was read from the footer of the only file, a Parquet file without a deletion vector. */
  hasAllColumns?: true;
}

/** The types, by column, that an input table needs instead of those that were inferred from samples. */
export interface TypeSuggestion {
  table: string;
  types: Record<string, string>;
}

export interface RepeatOptions {
  /** The caller knows the versions of all files that DuckDB can open, so a query may read these. */
  areFilesVersioned?: boolean;
}
