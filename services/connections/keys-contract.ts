/** A database can take two spellings for the same key. A merge of its rows must do so too, or it keeps the old spelling beside the new one. */

export interface LooseColumn {
  name: string;
  ignoresCase: boolean;
  ignoresPadding: boolean;
  /** The other columns of the unique index that keeps two rows from differing only in that. */
  uniqueWith: string[];
}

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
