/** A column of a table in the catalogue. */
export interface TableColumn {
  /** Stable across renames, and never reused. Also written to the files as the field id, for other engines. */
  id: number;
  name: string;
  /** DuckDB type. */
  type: string;
  /** The files have the column as a type of Iceberg, which only format 3 of tables knows (column-form.ts). */
  isPortable?: true;
  /** The column's name in the files, if it differs: the column was renamed, or an earlier column had the same name. */
  key?: string;
  /** The column is `not null`. */
  isRequired?: true;
  /** The column has replaced one of another type. */
  isRetyped?: true;
  /** The type is provisional while the table has this version (provisional-columns.ts). */
  provisionalAt?: number;
  /** The type is text that was inferred from dates (store/text-dates.ts). */
  hadDates?: true;
  /** The same for nested text, of which the catalogue has no statistics: what the first rows had. */
  nested?: NestedDates;
  /** A SQL expression. */
  default?: string;
  comment?: string;
}

/** As `datasets` has found them. The catalogue only keeps them. */
export interface NestedDates {
  nestedDates?: object[] | undefined;
  times?: object | undefined;
}

/** The mark for a column that takes its type from this one. */
export const nestedMarkOf = ({ type, nestedDates, times }: Pick<TableColumn, 'type'> & NestedDates): Pick<TableColumn, 'nested'> =>
  type !== 'VARCHAR' && (nestedDates || times) ? { nested: { ...(nestedDates && { nestedDates }), ...(times && { times }) } } : {};

export const nameInFiles = ({ key, name }: Pick<TableColumn, 'key' | 'name'>): string => key ?? name;

/** Gives ids to the columns of files that belong to no table of the catalogue. */
export const withPositionIds = (columns: readonly Pick<TableColumn, 'name' | 'type'>[]): TableColumn[] =>
  columns.map((column, id) => ({ ...column, id }));

/** Column names are case-insensitive, as in DuckDB. */
export const findColumn = <Column extends { name: string }>(columns: readonly Column[], name: string): Column | undefined =>
  columns.find((column) => column.name.toLowerCase() === name.toLowerCase());

/** Whether files that were written for some columns may join a table that was altered meanwhile. They read as null in each column that they lack. */
export const fitsColumns = (written: readonly TableColumn[], current: readonly TableColumn[]): boolean =>
  current.every(
    ({ id, isRequired, default: value, isRetyped }) => written.some((column) => column.id === id) || !(isRequired || value || isRetyped),
  );

/** Whether a type is ordered and its values round-trip through DuckDB's text format. */
export const isOrdered = (type: string): boolean =>
  /^(U?(TINYINT|SMALLINT|INTEGER|BIGINT)|HUGEINT|FLOAT|DOUBLE|DECIMAL\(.*|VARCHAR|BOOLEAN|DATE|TIME|TIMESTAMP( WITH TIME ZONE|_[MN]?S)?|UUID)$/.test(
    type,
  );

/** Whether a type has one text for each value, which can name a partition. */
export const canPartition = (type: string): boolean => isOrdered(type) || /^(UHUGEINT|BIGNUM|BIT|ENUM\(.*\))$/s.test(type);

/** Statistics of one column in one file. Values are in DuckDB's text format. */
export interface ColumnRange {
  /** Absent if all values are null, or if unknown, as for nested values and long strings. */
  min?: string;
  max?: string;
  nulls: number;
}

/** Column statistics by column id, and `batch` (batches.ts). */
export type FileRanges = Readonly<Record<string, ColumnRange>>;

/** The statistics without the tags. */
export const columnRanges = (ranges: FileRanges | null): FileRanges | null =>
  ranges && Object.fromEntries(Object.entries(ranges).filter(([id]) => /^\d+$/.test(id)));
