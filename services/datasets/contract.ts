import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';

/** Formats whose tables are found out by looking at the files. Parquet says it itself. */
export type TextFormat = 'csv' | 'json';

/** Each is also a code of Fuxi, so a job fails with the same code. */
export const DATASET_CODES = ['InvalidJob', 'InputNotFound', 'InputCorrupt', 'ProgramNotFound', 'ProgramFailed', 'StorageFailed'] as const;
export type DatasetCode = (typeof DATASET_CODES)[number];

export class DatasetError extends FeitianError<DatasetCode> {
  static readonly codes = DATASET_CODES;
}

export interface TableColumn {
  name: string;
  /** Of JSON and Parquet: the name in the files, if it is another one. */
  key?: string;
  /** In DuckDB. */
  type: string;
  /** Its value is not in the files, but in their paths, as in `year=2026`. */
  isOfPath?: true;
  /** Of Parquet: no file has it, but DuckDB knows it of each row, such as `file_row_number`. */
  isVirtual?: true;
  /** The type for queries that calculate with a column of text. Its values come back in another spelling then, such as 1.1 for 1.10. */
  also?: string;
  /** This says how a CSV file writes the numbers of `also`, if SQL writes them in another way. */
  alsoWritten?: NumberSpelling;
  /** The type is `also` of what it was, because the query needs it. */
  isNeeded?: true;
  /** The type was set by hand. */
  isGiven?: true;
  /** Whole numbers are written both as 5 and as 5.0. Where the column is text, both are read as 5. Of Parquet: some files have doubles. */
  isMixed?: true;
  /** Of text: a value that is nothing else, and where it is. */
  because?: string;
  /** Of CSV: how its values are written, if SQL writes them in another way. */
  written?: Spelling;
}

/** `thousands` is empty where digits are not grouped. */
export interface NumberSpelling {
  decimal: string;
  thousands: string;
}

export type Spelling = { dateFormat: string } | NumberSpelling;

/** How a CSV file is written. */
export interface CsvForm {
  /** One ASCII character. Empty: the table has one column, and nothing separates cells. */
  delimiter: string;
  /** `\"` in a value is a quote. */
  backslash?: true;
  /** Bytes above the table. */
  skip: number;
  header: boolean;
  /** Of each cell of a row: its place in `columns` of the table. */
  columns: number[];
  /** Guessed for this file. @default that of the table */
  encoding?: string;
}

export interface TableReading {
  columns: TableColumn[];
  /** Of the text. @default UTF-8 */
  encoding?: string;
  /** Of CSV: the ways in which its files are written. */
  forms?: CsvForm[];
  /** Of CSV: the form of each file, by its place in the list of files. Absent if all have the first one. */
  formOf?: number[];
  /** Of JSON: the files that can't be cut, by their places, because not every object has a line of its own. */
  uncut?: number[];
  /** Only samples of the files were looked at. */
  sampled?: true;
  /** What people should know about it, such as a guess. */
  notes?: string[];
}

/** What the user of a table says about it. The rest is found out. */
export const tableOptionsSchema = z
  .strictObject({
    /** Any of ASCII but letters, digits, quotes and the backslash. */
    delimiter: z
      .string()
      .regex(/^[\t !#-&(-/:-@[\]^`{-~]$/, 'must be one character, such as ";", and no letter, digit, quote or backslash')
      .optional(),
    header: z.boolean().optional(),
    encoding: z.string().refine(isEncoding, 'must be an encoding such as "windows-1252" or "gb18030"').optional(),
    /** Of DuckDB, or `mixed` (see `TableColumn.isMixed`). */
    types: z
      .record(
        z.string().min(1),
        z.string().regex(/^[A-Za-z][A-Za-z0-9 _]*(\([0-9]+(, *[0-9]+)?\))?$/, 'must be a type such as "text" or "decimal(18,2)"'),
      )
      .optional(),
    /** As DuckDB's `strptime` takes it. */
    dateFormat: z.string().regex(/%/, 'must be a format such as "%d/%m/%Y"').optional(),
    decimal: z.enum(['.', ','], 'must be "." or ","').optional(),
    thousands: z.enum(['.', ',', "'", ' '], `must be ".", ",", "'" or " "`).optional(),
  })
  .refine(({ decimal, thousands }) => decimal === undefined || decimal !== thousands, {
    path: ['thousands'],
    error: 'must differ from the decimal separator',
  });
export type TableOptions = z.output<typeof tableOptionsSchema>;

function isEncoding(name: string): boolean {
  return /^[a-z0-9_:.-]+$/i.test(name) && !/^utf-?16/i.test(name);
}

export type RecordFormat = { kind: 'lines' } | { kind: 'fixed'; bytes: number };
/** Files that are tables. Only SQL reads and writes them. */
export const TABLE_FORMATS = ['csv', 'json', 'parquet'] as const;
export type TableFormat = (typeof TABLE_FORMATS)[number];
/** `file`: each record is a whole file. */
export type InputFormat = RecordFormat | { kind: TableFormat | 'file' };

/** The Pangu path of a JSON file of type `SplitsFile`. A short list is passed inline, which saves writing and reading a file. */
export type Splits = string | SplitsFile;

/** Ranges are `[file index, offset, length]`. A record belongs to the range that contains its first byte. Only with the format `file`, a range can be empty. */
export interface SplitsFile {
  files: string[];
  /** The version of each file (`versionOf` in services/datasets/files-contract.ts). A reader fails if it finds another one. An empty version is not checked. */
  versions?: string[];
  /** The name of each file below the destination, for the operator `copy`. */
  names?: string[];
  /** Tells runners of earlier versions to decompress. Current runners detect compression from each file's first bytes. */
  decompress?: boolean;
  /** How the files are read as a table. Absent in plans of older versions, and for other formats. */
  table?: TableReading;
  instances: [number, number, number][][];
}
