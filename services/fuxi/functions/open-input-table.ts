/** Opens an instance's input as a table of DuckDB, for SQL and for the programs whose input DuckDB converts. */

import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import { quotedName } from '../../base/sql-quote.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import type { QueryAnalysis } from '../../datasets/duckdb/analyze-query.ts';
import { openTable, type SourceTable } from '../../datasets/duckdb/source-tables.ts';
import { nullColumnSql, rethrowWithSource } from '../../datasets/duckdb/stored-files.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import { queryOfPieces, type StoredPiece } from '../../datasets/parquet/pieces-query.ts';
import type { SideInputs } from '../contract.ts';
import { readSideInput } from '../runner/input/side-inputs.ts';
import type { RunnerServices } from '../runner/runner-services.ts';
import { bytesRead, type FetchedPiece, fetchPieces, listPieces } from './input-pieces.ts';
import type { PlannedInput } from './planned-input.ts';
import { planInput } from './planned-input.ts';

export interface TableSource {
  name: string;
  open: Exclude<OpenInput, { kind: 'none' }>;
  /** Absent for a shuffle. */
  planned: PlannedInput | undefined;
}

export const sideSources = (
  inputs: readonly [string, SideInputs[string]][],
  services: RunnerServices,
): Promise<(TableSource & { planned: PlannedInput })[]> =>
  Promise.all(
    inputs.map(async ([name, side]) => ({
      name,
      open: { kind: 'files', format: side.format, pieces: await readSideInput(side, services) } as const,
      planned: await planInput(side, 0, services),
    })),
  );

/** The analysis for a program that reads every column. */
export const ALL_COLUMNS: QueryAnalysis = { columns: new Set(), isStar: true };

/** Whether the input is empty and nothing shows its columns. Parquet files have their own, also if the plan lacks them. */
export const hasUnknownColumns = ({ plan, ranges, isParquet }: PlannedInput): boolean =>
  plan.table?.columns.length === 0 && (!isParquet || ranges.every(([, , length]) => length === 0));

/** @returns undefined if no file has a column */
export async function openInputTable(
  connection: DuckDBConnection,
  { name, open, planned }: TableSource,
  analysis: QueryAnalysis,
  parent: string,
): Promise<SourceTable | undefined> {
  const directory = await mkdtemp(join(parent, 'table-'));
  // A query may change the types of columns, and later attempts use the same plan.
  const columns = (planned?.plan.table?.columns ?? []).map((column) => ({ ...column }));
  if (planned && columns.length > 0 && planned.ranges.every(([, , length]) => length === 0)) return emptyTable(connection, name, columns);
  // Pieces are cast one schema at a time, and only after the query has chosen its types.
  const needsPieces =
    planned?.countsRows || columns.some(({ isWidened, isOfPath, also, isMixed }) => isWidened || isOfPath || (also && !isMixed));
  if (planned?.isParquet && needsPieces) return piecesTable(connection, name, planned, columns, directory);
  return openTable(connection, name, open, planned?.plan, analysis, directory);
}

/** Creates the view `input` with all rows of the instance, for a program other than SQL. @returns false if the input has no columns */
export async function fillInputView(
  connection: DuckDBConnection,
  source: Omit<TableSource, 'name'>,
  counts: InputCounts,
  directory: string,
): Promise<boolean> {
  if (source.planned && hasUnknownColumns(source.planned)) return false;
  const table = await openInputTable(connection, { name: 'input', ...source }, ALL_COLUMNS, directory);
  await table?.fill(counts);
  return table !== undefined;
}

const createView = (connection: DuckDBConnection, name: string, query: string): Promise<unknown> =>
  connection.run(`create or replace temp view ${quotedName(name)} as ${query}`);

const emptyTable = (connection: DuckDBConnection, name: string, columns: TableColumn[]): SourceTable => ({
  name,
  columns,
  fill: async () => void (await createView(connection, name, `select ${columns.map(nullColumnSql).join(', ')} where false`)),
});

function piecesTable(
  connection: DuckDBConnection,
  name: string,
  input: PlannedInput,
  columns: TableColumn[],
  directory: string,
): SourceTable {
  const fill = async (counts: InputCounts): Promise<void> => {
    const stored: (FetchedPiece & StoredPiece)[] = [];
    for await (const piece of fetchPieces(await listPieces(input, directory), directory)) {
      stored.push({ ...piece, source: piece.file.path });
      counts.bytesIn += bytesRead(piece);
      counts.recordsIn += piece.rows;
    }
    await createView(connection, name, rowsOfPieces(stored, columns)).catch((error) => rethrowWithSource(error, stored));
  };
  return { name, columns, fill };
}

/** Consecutive whole pieces are read together, and each partial one on its own. */
function rowsOfPieces(pieces: readonly (FetchedPiece & StoredPiece)[], columns: readonly TableColumn[]): string {
  const queries: string[] = [];
  const whole: StoredPiece[] = [];
  const addWhole = (): unknown => queries.push(queryOfPieces(whole.splice(0), columns, undefined));
  for (const piece of pieces) {
    if (piece.rows === piece.liveRows) {
      whole.push(piece);
      continue;
    }
    if (whole.length > 0) addWhole();
    queries.push(`(${queryOfPieces([piece], columns, undefined)} limit ${piece.rows} offset ${piece.skip})`);
  }
  if (whole.length > 0 || queries.length === 0) addWhole();
  return queries.join(' union all ');
}
