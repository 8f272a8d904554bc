/** Prepares a function's input as local files. Python reads the fetched Parquet itself if it can. Everything else is converted by DuckDB. */

import { mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { leavesOf, parseType, typeSql } from '../../base/column-type.ts';
import { DELETED_COLUMN, vectorAt } from '../../base/deletion-vectors.ts';
import { quoted } from '../../base/sql-quote.ts';
import type { TableColumn } from '../../datasets/contract.ts';
import { hasCaseCollision } from '../../datasets/core/needed-parts.ts';
import type { InputCounts, OpenInput } from '../../datasets/files/open-input.ts';
import { type FunctionProgram, FuxiError, type Resources } from '../contract.ts';
import { refusedColumn } from '../core/columns/column-support.ts';
import { encodedRowsSql } from '../core/columns/json-rows.ts';
import type { KeyBatchLimits } from '../core/node/key-batches.ts';
import { runQuery } from '../sql/run-query.ts';
import { withDatabase } from './attempt-database.ts';
import type { InputColumn, LocalPiece } from './function-messages.ts';
import { bytesRead, fetchPieces, type InputPiece, listPieces } from './input-pieces.ts';
import { type InputKeys, MEMBER_ROWS, readKeys } from './keyed-input.ts';
import { fillInputView, hasUnknownColumns } from './open-input-table.ts';
import { provideOriginalTypes } from './original-types.ts';
import type { PlannedInput } from './planned-input.ts';
import { describeRows, writeTable } from './write-table.ts';

export interface FunctionInput {
  columns: InputColumn[];
  rows: number;
  bytes: number;
  pieces: AsyncIterator<LocalPiece> | Iterator<LocalPiece>;
  keys?: InputKeys | undefined;
}

export interface InputContext {
  program: FunctionProgram;
  open: Exclude<OpenInput, { kind: 'none' }>;
  planned: PlannedInput;
  resources: Resources;
  counts: InputCounts;
  directory: string;
  /** Set for the main input of a function with a key. */
  byKey?: KeyBatchLimits | undefined;
}

/** The types that Arrow and DuckDB read alike from any Parquet file. */
const PLAIN_TYPE =
  /^(BOOLEAN|U?(TINYINT|SMALLINT|INTEGER|BIGINT)|HUGEINT|FLOAT|DOUBLE|DECIMAL\(.*\)|VARCHAR|BLOB|UUID|JSON|DATE|TIME|TIMESTAMP(_NS| WITH TIME ZONE)?)$/;

const NO_ROWS: FunctionInput = { columns: [], rows: 0, bytes: 0, pieces: [].values() };

const isPlain = ({ type, isMixed, isWidened, isOfPath, isVirtual }: TableColumn): boolean =>
  !(isMixed || isWidened || isOfPath || isVirtual) && leavesOf(parseType(type)).every((leaf) => PLAIN_TYPE.test(typeSql(leaf)));

export async function prepareInput(context: InputContext): Promise<FunctionInput> {
  const { program, planned, counts, directory } = context;
  if (hasUnknownColumns(planned)) return NO_ROWS;
  if (program.language === 'python') await provideOriginalTypes(planned, directory);
  const columns = planned.plan.table?.columns ?? [];
  if (program.language === 'python' && planned.isParquet && !context.byKey && columns.length > 0 && columns.every(isPlain)) {
    const pieces = await listPieces(planned, directory);
    if (!pieces.some(({ footer }) => hasCaseCollision(footer.columns)))
      return {
        columns: columns.map(({ name, key = name, type }) => ({ name, key, type: parseType(type) })),
        rows: pieces.reduce((sum, { rows }) => sum + rows, 0),
        bytes: pieces.reduce((sum, piece) => sum + bytesRead(piece), 0),
        pieces: localPieces(pieces, counts, directory),
      };
  }
  return convertInput(context);
}

async function* localPieces(pieces: readonly InputPiece[], counts: InputCounts, directory: string): AsyncGenerator<LocalPiece> {
  for await (const piece of fetchPieces(pieces, directory)) {
    const source = piece.file.path;
    yield { file: basename(piece.path), source, skip: piece.skip, rows: piece.rows, deleted: vectorAt(source) && DELETED_COLUMN };
    counts.bytesIn += bytesRead(piece);
    counts.recordsIn += piece.rows;
    await piece.remove();
  }
}

async function convertInput({ program, open, planned, resources, counts, directory, byKey }: InputContext): Promise<FunctionInput> {
  const [file, sources] = ['input', join(directory, 'sources')];
  const path = join(directory, file);
  await mkdir(sources);
  const input = await withDatabase(resources, directory, async (connection): Promise<FunctionInput> => {
    if (!(await fillInputView(connection, { open, planned }, counts, sources))) return NO_ROWS;
    const [keys, table] = byKey ? [await readKeys(connection, byKey), MEMBER_ROWS] : [undefined, 'input'];
    const described = await describeRows(connection, table);
    const refusal = refusedColumn(described, program);
    if (refusal) throw new FuxiError('InvalidJob', refusal);
    const columns = described.map(({ name, type }) => ({ name, type: parseType(type) }));
    const writeLines = async (): Promise<number> =>
      Number((await runQuery(connection, `copy (${encodedRowsSql(table, columns)}) to ${quoted(path)} (format json)`))[0]![0]);
    const shape = { columns, rowBytes: counts.recordsIn && counts.bytesIn / counts.recordsIn };
    const rows = program.language === 'python' ? await writeTable(connection, table, shape, path) : await writeLines();
    counts.recordsIn = rows;
    return { columns, rows, keys, bytes: counts.bytesIn, pieces: [{ file, source: 'the input', skip: 0, rows }].values() };
  });
  await rm(sources, { recursive: true });
  return input;
}
