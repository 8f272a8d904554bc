/** Finds the files and the columns of the tables that tasks read: files, SQL tables, and the tables of earlier tasks. */

import { hasCode, ignoreCodes } from '../../../services/base/errors.ts';
import { joinNotes, type Notes, notesAbout } from '../../../services/base/notes.ts';
import type { TableFormat, TableOptions, TableReading } from '../../../services/datasets/contract.ts';
import { withRegionalNumbers } from '../../../services/datasets/core/csv-columns.ts';
import { describeReading } from '../../../services/datasets/core/describe-reading.ts';
import { tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { SourceOf, Task } from '../../../services/fuxi/core/document/job.ts';
import { isUploadedTable } from '../../../services/fuxi/core/document/uploaded-table.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { selectFiles } from '../../../services/fuxi/core/plan/table-partitions.ts';
import { withDatedColumns } from '../../../services/fuxi/core/record/load-digest.ts';
import { REJECTED_COLUMNS } from '../../../services/fuxi/files-contract.ts';
import type { TableInput } from '../../../services/fuxi/sql-contract.ts';
import { replacesAll, type StoredRows, type TableRows } from '../../../services/fuxi/tables-contract.ts';
import { unfilledReading } from '../../../services/odps/core/provisional-columns.ts';
import { CHUNK_BYTES_DEFAULT } from '../../../services/pangu/contract.ts';
import { heartbeat } from '../../heartbeats.ts';
import { asReadFailure, refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';
import { findInput, type InputServices, locateFiles, type PlannedFile, plannedFileOf, versionsOf } from './find-input.ts';
import { loadsInto } from './loads-into.ts';
import { keptRowsOf, rejectedFiles, reusedFiles, tableFiles } from './output-files.ts';
import type { ResolvedTask } from './resolve-task.ts';

export type StoredSource = SourceOf<'sql' | 'files'>;

/** The files of a table. `reading` is its schema and read options, which only a SQL table has before its files are opened. */
export interface TableFiles {
  files: PlannedFile[];
  reading?: TableReading;
  /** The selected files of a SQL table, with their partitions. */
  selected?: StoredRows;
}

export interface FoundTable extends Required<Omit<TableFiles, 'selected'>>, Notes {
  format: TableFormat;
  program?: TableRows['program'];
}

/** Lists the files that match a source's patterns, or those of a SQL table's selected partitions. Failures: InputNotFound, InvalidJob. */
export async function findTableFiles(services: InputServices, { task: resolved, stored }: ResolvedTask, name: string): Promise<TableFiles> {
  const [task, source, table] = [resolved.name, tablesOf(resolved)[name] as StoredSource, stored[name]];
  if (source.kind === 'files') {
    if (await isEmptyStepTable(services, source.files[0]!.filePattern)) return { files: [] };
    const withHidden = source.files.every(({ filePattern }) => isUploadedTable(filePattern));
    return { files: await findInput(services, task, source.files, { withHidden, asTable: true }) };
  }
  const pending = loadsInto(source.table, resolved.pendingLoads);
  // The task does not depend on rows that its job replaces whole.
  const isReplaced = pending.some(replacesAll);
  if (pending.length > 0 && (table?.isEmpty ?? !table)) return { files: [], reading: { columns: [], isEmpty: true } };
  if (!table) throw refuse('InputNotFound', `task ${task}: there is no earlier task and no SQL table "${source.table.sqlTable}"`);
  try {
    const selected = { ...table, files: isReplaced ? [] : selectFiles(table, source.table) };
    const files = selected.files.map(({ path, size }) => ({ path, size, splitBytes: CHUNK_BYTES_DEFAULT, chunks: [] }));
    const reading = table.isEmpty ? unfilledReading(table) : { columns: table.columns };
    return { files, reading, selected };
  } catch (error) {
    throw hasCode(error, 'InvalidJob') ? refuse('InvalidJob', `task ${task}: ${error.reason}`) : error;
  }
}

/** A pipeline's step that had no instances has published a directory without files. */
async function isEmptyStepTable({ pangu }: InputServices, path: string): Promise<boolean> {
  return isStepTable(path) && (await pangu.usage(path).catch(ignoreCodes('ENOENT')))?.files === 0;
}

/** Detects the format, and infers the columns, of the table `name` of a task. Failures: InputCorrupt, InvalidJob. */
export async function readTableFiles({ sql }: FuxiServices, task: Task, name: string, { files, reading }: TableFiles): Promise<FoundTable> {
  if (reading) return { files, reading, format: 'parquet' };
  const source = tablesOf(task)[name] as SourceOf<'files' | 'tree-table'>;
  const options = optionsOf(task, name, source.options);
  const named = task.program.kind === 'sql' ? (await sql.analyze(task.program)).columns : new Set<string>();
  try {
    const filePattern = source.kind === 'files' && source.files[0]!.filePattern;
    if (filePattern && (isStepTable(filePattern) || isUploadedTable(filePattern))) {
      const exact = await sql.readTaskTable(tableInputOf(files, 'parquet'), () => heartbeat());
      return { files, reading: exact, format: 'parquet', ...joinNotes(exact) };
    }
    const format = source.format ?? (await sql.formatOf({ ...tableInputOf(files, 'parquet'), ...(options && { options }) }));
    if (options && format === 'parquet')
      throw refuse('InvalidJob', `task ${task.name}: ${name} is Parquet, which has no options and its own types`);
    const read = await sql.read({ ...tableInputOf(files, format), ...(options ? { options } : {}) }, named, () => heartbeat());
    // A query shows whether it needs the numbers or the text, but a function does not.
    if (task.program.kind === 'function') read.columns = read.columns.map(withRegionalNumbers);
    const notes = joinNotes(format === 'parquet' ? [] : [describeReading(read, format)], read);
    return { files, reading: read, format, ...(name === 'input' ? notes : notesAbout(name, notes)) };
  } catch (error) {
    throw asReadFailure(error, `task ${task.name}: `);
  }
}

/** Lists the files of a finished task's table, and merges their schemas. Failures: StorageFailed, InvalidJob (column types can't be merged). */
export async function findTaskTable(
  { pangu, sql }: Pick<FuxiServices, 'pangu' | 'sql'>,
  runId: string,
  table: TaskTable,
): Promise<FoundTable> {
  const [listed, { written }] = [await tableFiles(pangu, runId, table), table];
  const { storedRows } = await keptRowsOf(pangu, table);
  const known: TableReading | undefined = storedRows ? { columns: storedRows.columns } : written?.reading;
  try {
    const files = written ? listed.map((file) => plannedFileOf(file, [])) : await locateFiles(pangu, listed);
    const reading = known ?? (await sql.readTaskTable(tableInputOf(files, 'parquet'), () => heartbeat()));
    return { files, reading, format: 'parquet', program: table.program, ...joinNotes(reading) };
  } catch (error) {
    // This fails with KeptOutputLost if a kept file was removed since it was listed.
    await reusedFiles(pangu, runId, table);
    throw asReadFailure(error, `the table of ${table.task}: `);
  }
}

export const rowsToLoad = ({ files, reading: { columns, isEmpty }, program }: FoundTable): TableRows => ({
  files: files.map(({ path, size }) => ({ path, size })),
  columns,
  isEmpty,
  program: program && withDatedColumns(program, columns),
});

export async function findRejectedTable({ pangu }: Pick<FuxiServices, 'pangu'>, runId: string, table: TaskTable): Promise<FoundTable> {
  return {
    files: await locateFiles(pangu, await rejectedFiles(pangu, runId, table)),
    reading: { columns: REJECTED_COLUMNS },
    format: 'parquet',
  };
}

/** The options for reading the table `name`, with the task's `types` for it. */
export const optionsOf = ({ types }: Task, name: string, given: TableOptions | undefined): TableOptions | undefined =>
  types?.[name] ? { ...given, types: { ...given?.types, ...types[name] } } : given;

export const tableInputOf = (files: readonly PlannedFile[], format: TableFormat): TableInput => ({
  files: files.map(({ path }) => path),
  ...versionsOf(files),
  sizes: files.map(({ size }) => size),
  format,
});
