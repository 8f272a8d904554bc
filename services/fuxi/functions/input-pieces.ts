/** Cuts an instance's Parquet input into pieces of a few row groups, and fetches them. A range of rows may begin and end inside a piece. */
import { inParallel } from '../../base/in-parallel.ts';
import { readDeletedPositions } from '../../datasets/client.ts';
import type { GroupRange } from '../../datasets/core/chosen-row-groups.ts';
import type { RowGroup } from '../../datasets/core/parquet-footer.ts';
import { LocalFiles, type UsedFiles } from '../../datasets/duckdb/local-files.ts';
import { asTableFiles } from '../../datasets/files/table-files.ts';
import { fetchPiece, footerOf, type ParquetPiece, splitIntoPieces } from '../../datasets/parquet/parquet-pieces.ts';
import { FuxiError } from '../contract.ts';
import type { PlannedInput } from './planned-input.ts';

/** The instance reads `rows` rows of the piece, after `skip` others. Deleted rows don't count. */
export interface InputPiece extends ParquetPiece {
  fileIndex: number;
  skip: number;
  rows: number;
  /** All rows of the piece. */
  liveRows: number;
  bytes: number;
}

export interface FetchedPiece extends InputPiece {
  path: string;
  remove(): Promise<void>;
}

const FOOTERS_AT_ONCE = 16;
/** Limits of the pieces that are fetched while an earlier one is in use. */
const PIECES_AHEAD = 8;
const BYTES_AHEAD = 32 << 20;

const rowsIn = (groups: readonly RowGroup[]): number => groups.reduce((sum, { rows }) => sum + rows, 0);
const privateFiles = (directory: string): UsedFiles => new LocalFiles(directory, 0).begin();

export async function listPieces(input: PlannedInput, directory: string): Promise<InputPiece[]> {
  const footers = privateFiles(directory);
  const pieces: InputPiece[][] = [];
  await inParallel(input.ranges.filter(([, , length]) => length > 0).entries(), FOOTERS_AT_ONCE, async ([i, range]) => {
    pieces[i] = await piecesOfRange(input, range, footers).catch((error) => {
      if (!(error instanceof RangeError)) throw error;
      throw new FuxiError('InputCorrupt', `${input.plan.files[range[0]]} can't be read: ${error.message}`, { cause: error });
    });
  });
  await footers.end();
  return pieces.flat();
}

async function piecesOfRange(
  { plan, countsRows, files }: PlannedInput,
  [fileIndex, offset, length]: PlannedInput['ranges'][number],
  footers: UsedFiles,
): Promise<InputPiece[]> {
  // A range of bytes is a whole file.
  const sizes = [plan.sizes?.[fileIndex] ?? length];
  const [file] = asTableFiles(await files(), { files: [plan.files[fileIndex]!], versions: [plan.versions?.[fileIndex] ?? ''], sizes });
  const footer = await footerOf(footers, file!);
  const total = rowsIn(footer.rowGroups);
  const [start, end] = countsRows ? [offset, offset + length] : [0, total];
  if (end > total) throw new RangeError(`it has ${total} rows, and not ${end}`);
  const deleted = await readDeletedPositions(file!);
  const countLive = (from: number, to: number): number => deleted.reduce((live, row) => live - Number(from <= row && row < to), to - from);
  return splitIntoPieces(file!, footer, [groupsWithRows(footer.rowGroups, start, end)]).map((piece) => {
    const [first, pieceEnd] = [Math.max(start, piece.firstRow), piece.firstRow + rowsIn(piece.groups)];
    const [skip, rows] = [countLive(piece.firstRow, first), countLive(first, Math.min(end, pieceEnd))];
    const bytes = piece.groups.flatMap(({ chunks }) => chunks).reduce((sum, chunk) => sum + chunk.end - chunk.start, 0);
    return { ...piece, fileIndex, skip, rows, liveRows: countLive(piece.firstRow, pieceEnd), bytes };
  });
}

function groupsWithRows(groups: readonly RowGroup[], start: number, end: number): GroupRange {
  let [first, count, row] = [0, 0, 0];
  for (const { rows } of groups) {
    if (row + rows <= start) first++;
    else if (row < end) count++;
    row += rows;
  }
  return [first, count];
}

/** The piece's part of its bytes, so that the instances of a task together count each byte once. */
export const bytesRead = ({ bytes, rows, liveRows }: InputPiece): number => Math.round((bytes * rows) / Math.max(1, liveRows));

/** Yields the pieces in order, while the next ones are already being fetched. */
export async function* fetchPieces(pieces: readonly InputPiece[], directory: string): AsyncGenerator<FetchedPiece> {
  const fetching: Promise<FetchedPiece>[] = [];
  let [next, bytesAhead] = [0, 0];
  const fetchAhead = (): void => {
    for (; next < pieces.length && fetching.length < PIECES_AHEAD && bytesAhead < BYTES_AHEAD; next++) {
      bytesAhead += pieces[next]!.bytes;
      const fetched = fetchOne(pieces[next]!, directory);
      fetched.catch(() => {}); // The error is thrown when the piece's turn comes.
      fetching.push(fetched);
    }
  };
  try {
    for (fetchAhead(); fetching.length > 0; ) {
      const piece = await fetching.shift()!;
      bytesAhead -= piece.bytes;
      fetchAhead();
      yield piece;
    }
  } finally {
    await Promise.allSettled(fetching);
  }
}

async function fetchOne(piece: InputPiece, directory: string): Promise<FetchedPiece> {
  const files = privateFiles(directory);
  return { ...piece, path: await fetchPiece(files, piece, [...piece.footer.columns.keys()]), remove: files.end };
}
