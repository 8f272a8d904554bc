/** The options of the operator `sort` in a job document. */
import { z } from 'zod';
import { optional } from './optional.ts';

const sortKeySchema = z.strictObject({
  column: optional(z.int().min(1, 'must be at least 1: columns are counted from 1'), 'Counted from 1. Default: the whole record'),
  start: z.int().min(0).default(0).describe('The first byte of the key in the column or record.'),
  length: optional(z.int().min(1), 'The number of bytes. Default: up to the end'),
  numeric: z.boolean().default(false).describe('Compares numbers such as `-12.50`, as `sort -n` does.'),
  descending: optional(z.boolean(), 'Default: the value of `descending` in the options'),
});

export const sortOptionsSchema = z.strictObject({
  keys: optional(
    z.array(sortKeySchema).min(1, 'must name a key; without "keys", whole records are compared').max(100),
    'Compared one after the other, until two records differ. Default: the whole record',
  ),
  separator: z
    .string()
    // The default is a tab, because commands and modules separate a key from its value with one.
    .regex(/^[\0-\x7f]$/, 'must be one ASCII character, such as ","')
    .default('\t')
    .describe('One ASCII character between columns.'),
  descending: z.boolean().default(false),
  unique: z.boolean().default(false).describe('Keeps only the first of the records with equal keys.'),
});

/** One key: a range of bytes of the record, or of one of its columns. */
export interface SortKey {
  /** Counted from 1. @default the whole record */
  column?: number;
  start: number;
  /** @default up to the end */
  length?: number;
  numeric: boolean;
  descending: boolean;
}

export interface SortOrder {
  keys: SortKey[];
  separator: string;
  unique: boolean;
}

/** Converts parsed options to a `SortOrder`, filling in defaults. */
export function sortOrder({
  keys = [{ start: 0, numeric: false }],
  separator,
  descending,
  unique,
}: z.output<typeof sortOptionsSchema>): SortOrder {
  return {
    keys: keys.map(({ column, length, ...key }) => ({
      ...key,
      ...(column === undefined ? {} : { column }),
      ...(length === undefined ? {} : { length }),
      descending: key.descending ?? descending,
    })),
    separator,
    unique,
  };
}
