/**
 * A table over Parquet files that fetches only the columns and row groups that a query needs, chosen from the files' footers. They are fetched as
 * *pieces*: sparse local copies of a few row groups each (parquet-pieces.ts).
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import { deletedRowsOf } from '../../base/deletion-vectors.ts';
import { inParallel } from '../../base/in-parallel.ts';
import { quotedName } from '../../base/sql-quote.ts';
import { DatasetError, type SplitsFile, type TableColumn } from '../contract.ts';
import type { GroupRange } from '../core/chosen-row-groups.ts';
import { canHaveRows } from '../core/known-ranges.ts';
import { hasNeededRows, inPartition, neededColumnIndexes, type TableReads, withFileColumnNames } from '../core/needed-parts.ts';
import type { UsedFiles } from '../duckdb/local-files.ts';
import { rethrowWithSource } from '../duckdb/stored-files.ts';
import { fetchPiece, footerOf, type ParquetFile, type ParquetPiece, splitIntoPieces } from './parquet-pieces.ts';
import { queryOfPieces, type StoredPiece } from './pieces-query.ts';

export interface SparseTable {
  name: string;
  columns: TableColumn[];
  /** Prunes the files to what the query reads. */
  choose(reads: TableReads): Promise<NeededParts>;
}

/** The smallest part of a table that contains all rows and columns that a query needs. */
export interface NeededParts {
  rowGroups: NeededGroup[];
  rows: number;
  bytes: number;
  /** Fetches the parts and creates the view. */
  fetch(): Promise<void>;
  /** Creates the view without fetching rows, for planning the query. */
  plan(): Promise<void>;
}

export interface NeededGroup {
  file: number;
  group: number;
  /** With the deleted ones. */
  rows: number;
  /** Size of the needed columns. */
  bytes: number;
}

interface SparseOptions {
  /** The cached local files that the query uses. They must not be evicted while it reads the table. */
  used: UsedFiles;
  /** Restricts the table to these row groups: `[file index, first group, number of groups]`. @default all */
  rowGroups?: SplitsFile['instances'][number];
}

const FILES_AT_ONCE = 16;
const PIECES_AT_ONCE = 4;

export function sparseTable(
  connection: DuckDBConnection,
  name: string,
  files: readonly ParquetFile[],
  columns: TableColumn[],
  { used, rowGroups }: SparseOptions,
): SparseTable {
  const rangesOf = (file: number): GroupRange[] | undefined =>
    rowGroups?.flatMap(([fileIndex, first, count]) => (fileIndex === file ? [[first, count] as const] : []));
  return {
    name,
    columns,
    async choose(wanted) {
      const reads = withFileColumnNames(wanted, columns);
      const pieces: NeededPiece[] = [];
      let rows = 0;
      // Only the vector tells where a file's deleted rows are, so all of them count against each of its pieces.
      let liveRowsMin = 0;
      for (let at = 0; at < files.length && liveRowsMin < reads.rowsMax; at += FILES_AT_ONCE) {
        const opened = await Promise.all(
          files.slice(at, at + FILES_AT_ONCE).map((file, i) => (isNeeded(file, reads) ? openPieces(used, file, rangesOf(at + i)) : [])),
        );
        for (const [i, piece] of opened.flatMap((ofFile, i) => ofFile.map((piece) => [at + i, piece] as const))) {
          const { columns: stored } = piece.footer;
          if (
            liveRowsMin >= reads.rowsMax ||
            !piece.groups.some((group) => hasNeededRows(group, stored, inPartition(reads, piece.file.partition)))
          )
            continue;
          pieces.push({ ...piece, fileIndex: i, needed: neededColumnIndexes(stored, reads) });
          const storedRows = piece.groups.reduce((sum, group) => sum + group.rows, 0);
          rows += storedRows;
          liveRowsMin += Math.max(0, storedRows - deletedRowsOf(piece.file.path));
        }
      }
      const groups = pieces.flatMap(groupsOf);
      const createView = async (hasRows: boolean): Promise<void> => {
        const stored: StoredPiece[] = [];
        await inParallel(pieces.entries(), PIECES_AT_ONCE, async ([i, piece]) => {
          const path = await fetchPiece(used, piece, hasRows ? piece.needed : []);
          stored[i] = { ...piece, source: piece.file.path, path };
        });
        const query = queryOfPieces(stored, columns, reads.columns);
        await connection
          .run(`create or replace temp view ${quotedName(name)} as ${query}`)
          .catch((error) => rethrowWithSource(error, stored));
      };
      return {
        rowGroups: groups,
        rows,
        bytes: groups.reduce((sum, { bytes }) => sum + bytes, 0),
        fetch: () => createView(true),
        plan: () => createView(false),
      };
    },
  };
}

/** Whether the file can contain matching rows, judging by its value ranges and its partition (`inPartition` leaves no filters if none reads it). */
function isNeeded({ partition, ranges }: ParquetFile, reads: TableReads): boolean {
  const ofFile = inPartition(reads, partition);
  return ranges ? canHaveRows(ranges, ofFile) : ofFile.filters.length > 0;
}

interface NeededPiece extends ParquetPiece {
  fileIndex: number;
  /** Indexes of the needed columns in the file. */
  needed: number[];
}

const groupsOf = ({ groups, fileIndex, range, needed }: NeededPiece): NeededGroup[] =>
  groups.map(({ chunks, rows }, i) => ({
    file: fileIndex,
    group: range[0] + i,
    rows,
    bytes: needed.reduce((sum, column) => sum + chunks[column]!.end - chunks[column]!.start, 0),
  }));

async function openPieces(used: UsedFiles, file: ParquetFile, ranges?: readonly GroupRange[]): Promise<ParquetPiece[]> {
  if (ranges?.length === 0) return [];
  try {
    const footer = await footerOf(used, file);
    return splitIntoPieces(file, footer, ranges ?? [[0, footer.groups.length]]);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new DatasetError('InputCorrupt', `${file.path} can't be read: ${error.message}`, { cause: error });
  }
}
