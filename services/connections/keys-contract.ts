/** A database can take two spellings for the same key. A merge of its rows must do so too, or it keeps the old spelling beside the new one. */

export interface LooseColumn {
  name: string;
  ignoresCase: boolean;
  ignoresPadding: boolean;
  /** The other columns of the unique index that keeps two rows from differing only in that. */
  uniqueWith: string[];
  /** That index is the primary key. */
  isPrimary?: boolean;
  /** The values arrive without their padding, so the source can't change their spelling. */
  isTrimmed?: true;
}

/** A column of a merge's key that a query has defined. All names are lowercase. */
export interface KeyColumn {
  name: string;
  /** The source's column, if the query has only renamed it. */
  copyOf?: string | undefined;
  /** The source's columns that it is made of. */
  origins: string[];
}

/** Follows the reason for a full read. It does not advise a replace outright, because the table may be an archive or have other writers. */
export const KEPT_ROWS_ADVICE =
  'A merge never deletes, so rows that the job no longer gives stay in its output. To find them, run the job into a new table and compare the keys.';

/** Those of the columns by which a merge with this key can't confuse two rows of the source. */
export function looseColumnsOf(key: readonly string[], columns: readonly LooseColumn[] = []): LooseColumn[] {
  const names = key.map((name) => name.toLowerCase());
  return columns.filter(({ name, uniqueWith }) => [name, ...uniqueWith].every((each) => names.includes(each.toLowerCase())));
}

/** What a merge ignores in a column of its key. The table may have given the column a type other than text. */
export const loosenessOf = (
  { name, type }: { name: string; type: string },
  columns: readonly LooseColumn[] = [],
): LooseColumn | undefined => (type === 'VARCHAR' ? columns.find((each) => each.name.toLowerCase() === name.toLowerCase()) : undefined);

/** The same text for all spellings of a value. */
export function normalizedSql(value: string, column: LooseColumn | undefined): string {
  const trimmed = column?.ignoresPadding ? `rtrim(${value}, ' ')` : value;
  return column?.ignoresCase ? `lower(${trimmed})` : trimmed;
}
