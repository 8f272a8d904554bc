import type { Source } from './open-source.ts';

/** The name of the table that an `update` or `delete` changes, in the query that selects its rows. Users can't write a name with a slash. */
export const TARGET_TABLE = '/target';
/** Virtual columns that identify a row of that table: the index of its file in the table, and its row number in that file. */
export const [FILE_COLUMN, ROW_COLUMN] = ['/file', '/row'] as const;
export const ROW_ID_COLUMNS: NonNullable<Source['columns']> = [
  { id: 0, name: FILE_COLUMN, type: 'BIGINT', key: 'file_index', isVirtual: true },
  { id: 0, name: ROW_COLUMN, type: 'BIGINT', key: 'file_row_number', isVirtual: true },
];
