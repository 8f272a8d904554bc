/**
 * A *deletion vector* is a small file that marks rows of one Parquet file as deleted, in a SQL table or in the kept table of a task. It takes that
 * file's place in the table, and its name says which file it is for. So a path still identifies a fixed set of rows, and a reader that does not know
 * the format fails.
 */

/** The newest format of SQL tables that this version reads. Vectors came with format 2, and portable columns with format 3. */
export const TABLE_FORMAT = 3;
export const TABLES_DIRECTORY = '/.odps/tables';
/** The column that a vector adds to its data file (services/datasets/core/deletion-vector.ts). */
export const DELETED_COLUMN = '/feitian/deleted';

export interface DeletionVector {
  dataFile: string;
  dataBytes: number;
  deletedRows: number;
}

const ENDING = /\.(\d+)\.(\d+)\.((?:[\w-]+\.)?[\w-]+)\.dv$/;
const DATA_FILE = /^\/\.odps\/tables\/((?:[\w-]+\/)?[\w-]+)\.parquet$/;
/** A vector gives access to its data file, so it counts only where no user's program writes: in a table, or in a job's uncommitted load. */
const TRUSTED = /^\/(\.odps\/tables|\.fuxi\/[0-9a-f-]{36}\/\.loads)(\/[\w-][^/]*)+$/;
/** The vector of a kept file lies beside it. No catalogue has the size of both together, so the name does. */
const KEPT_FILE = /^(\/\.fuxi\/kept\/[^/.][^/]*\/[^/]+\/[^/]+\/\d+\.\d+)(?:$|\.(\d+)\.[\w-]+\.\d+\.\d+\.kept\.dv$)/;

export function vectorAt(path: string): DeletionVector | undefined {
  const found = path.endsWith('.dv') && ENDING.exec(path);
  if (!found) return undefined;
  const dataFile = TRUSTED.test(path) ? `${TABLES_DIRECTORY}/${found[3]!.replace('.', '/')}.parquet` : KEPT_FILE.exec(path)?.[1];
  return dataFile === undefined ? undefined : { dataFile, dataBytes: Number(found[2]), deletedRows: Number(found[1]) };
}

export const canHaveKeptVector = (path: string): boolean => KEPT_FILE.test(path);
/** @param name that of the written vector. @param size as a reader sees it */
export const keptVectorPath = (dataFile: string, name: string, size: number): string => `${dataFile}.${size}.${name}`;
export const keptVectorSize = (path: string): number => Number(KEPT_FILE.exec(path)![2]);

export const dataFileOf = (path: string): string => vectorAt(path)?.dataFile ?? path;
export const deletedRowsOf = (path: string): number => vectorAt(path)?.deletedRows ?? 0;
/** The files in Pangu that a reader of this path needs. */
export const storedPathsOf = (path: string): string[] => (vectorAt(path) ? [path, dataFileOf(path)] : [path]);
export const canHaveVector = (path: string): boolean => DATA_FILE.test(dataFileOf(path));

export const vectorEnding = ({ dataFile, dataBytes, deletedRows }: DeletionVector): string =>
  `.${deletedRows}.${dataBytes}.${DATA_FILE.exec(dataFile)?.[1]?.replace('/', '.') ?? 'kept'}.dv`;
/** The part of a vector's name that each copy must keep. Undefined for other files. */
export const vectorEndingOf = (path: string): string | undefined => ENDING.exec(path)?.[0];
