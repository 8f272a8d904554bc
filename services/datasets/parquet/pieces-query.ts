import { quoted, quotedName } from '../../base/sql-quote.ts';
import { restoredSql } from '../../base/stored-type.ts';
import type { TableColumn } from '../contract.ts';
import { hasCaseCollision, type TableReads } from '../core/needed-parts.ts';
import { schemaKey } from '../core/parquet-footer.ts';
import type { StoredFile } from '../duckdb/store-input.ts';
import {
  groupFiles,
  liveRowsSql,
  normalizeMixedNumber,
  nullColumnSql,
  pathColumnValue,
  pathListSql,
  perFileSql,
} from '../duckdb/stored-files.ts';
import type { ParquetPiece } from './parquet-pieces.ts';

export interface StoredPiece extends StoredFile, Pick<ParquetPiece, 'footer' | 'firstRow'> {
  /** Index of the piece's file among the table's files. */
  fileIndex: number;
}

/**
 * Builds a query over *pieces*: sparse local copies of a few row groups of a Parquet file, in which unfetched columns are holes. Reading such a
 * column raises an error, so holes are never mistaken for data. `fetched` has column names as in the files; undefined means all. `isOfPath`: the
 * column's value is in the file's path, as in `year=2026`. `isMixed`: some files store its integers as doubles.
 */
export function queryOfPieces(pieces: readonly StoredPiece[], columns: readonly TableColumn[], fetched: TableReads['columns']): string {
  if (pieces.length === 0) return `select ${columns.map(nullColumnSql).join(', ')} where false`;
  const mixed = new Set(columns.flatMap(({ name, isMixed }) => (isMixed ? [name.toLowerCase()] : [])));
  const isBySchema = columns.some((column) => column.isWidened) || hidesVirtualColumn(pieces, columns);
  const groups = groupFiles(pieces, ({ footer }) =>
    isBySchema
      ? schemaKey(footer)
      : footer.columns.flatMap(({ name, values }) => (mixed.has(name.toLowerCase()) ? [name, values?.type] : [])).join(),
  );
  return groups.map((group) => queryOfGroup(group, columns, fetched)).join(' union all ');
}

const VIRTUAL_NAME = /^file_(index|row_number)$/i;

/** A stored column hides DuckDB's virtual column of the same name, unless it has an alias. */
const hidesVirtualColumn = (pieces: readonly StoredPiece[], columns: readonly TableColumn[]): boolean =>
  columns.some(({ isVirtual, isOfPath }) => isVirtual || isOfPath) &&
  pieces.some(({ footer }) => footer.columns.some(({ name }) => VIRTUAL_NAME.test(name)));

function queryOfGroup(pieces: readonly StoredPiece[], columns: readonly TableColumn[], fetched: TableReads['columns']): string {
  const schemas = [...new Set(pieces.map(({ footer }) => footer))].map((footer) => footer.columns);
  const hasRenamed = schemas.some(hasCaseCollision);
  const storedNames = new Set(schemas.flat().map(({ name }) => name.toLowerCase()));
  const isAliased = hidesVirtualColumn(pieces, columns) && !hasRenamed;
  const aliasOf = (name: string): string => quotedName(isAliased && VIRTUAL_NAME.test(name) ? `/stored/${name}` : name);
  const aliases = isAliased ? ` as stored(${[...new Set(schemas[0]!.map(({ name }) => name))].map(aliasOf)})` : '';
  const select = columns.map((column) => {
    const { name, type, key = name } = column;
    if (column.isOfPath) return `${pathColumnValue(column, pieces)} as ${quotedName(name)}`;
    const value = column.isVirtual ? virtualColumn(key, pieces) : aliasOf(key);
    if (!column.isVirtual && !hasRenamed && !storedNames.has(key.toLowerCase())) return nullColumnSql(column);
    const isFetched = column.isVirtual || hasRenamed || !fetched || fetched.has(key);
    const typed = isFetched ? restoredSql(value, type) : `cast(error(${quoted(`the column ${name} was not fetched`)}) as ${type})`;
    return `${normalizeMixedNumber(typed, column)} as ${quotedName(name)}`;
  });
  return `select ${select.join(', ')} from read_parquet(${pathListSql(pieces)}, union_by_name = true, hive_partitioning = false)${aliases}${liveRowsSql(pieces)}`;
}

/** SQL for a virtual column of DuckDB (file index or row number), adjusted so that it refers to the original files instead of the pieces. */
function virtualColumn(column: string, pieces: readonly StoredPiece[]): string {
  if (column === 'file_index') return perFileSql(pieces.map(({ fileIndex }) => fileIndex));
  return `${quotedName(column)} + ${perFileSql(pieces.map(({ firstRow }) => firstRow))}`;
}
