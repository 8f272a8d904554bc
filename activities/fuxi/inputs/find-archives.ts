/** Tells whether a task reads workbooks or zip files as tables, before their schemas are inferred. */
import { isArchiveName, isPackedName } from '../../../services/datasets/client.ts';
import { sideInputsOf, tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { asReadFailure } from '../failures.ts';
import type { InputServices, PlannedFile } from './find-input.ts';
import { tableInputOf } from './find-tables.ts';
import type { TaskInputs } from './find-task-inputs.ts';

export type FoundFiles = Pick<TaskInputs, 'files' | 'sideInputs' | 'tables'>;

/** Skipping should read no input. So only files whose names don't tell their format are opened, and the first of each table stand for all. */
const FILES_OPENED = 8;
const TABLE_NAME = /\.(parquet|pq|[ct]sv|txt|json|jsonl|ndjson)$/i;

/** Failures: InputNotFound, InputCorrupt, StorageFailed. */
export async function readsArchives({ sql }: InputServices, task: Task, found: FoundFiles): Promise<boolean> {
  const tables = textTablesOf(task, found);
  if (tables.flat().some(({ path }) => isArchiveName(path))) return true;
  const mayBeArchive = ({ path, size }: PlannedFile): boolean => size > 0 && !isPackedName(path) && !TABLE_NAME.test(path);
  const opened = tables.flatMap((files) => files.filter(mayBeArchive).slice(0, FILES_OPENED));
  if (opened.length === 0) return false;
  return sql.hasArchive(tableInputOf(opened, 'csv')).catch((error) => {
    throw asReadFailure(error, `task ${task.name}: `);
  });
}

/** The files of each table that may be CSV or JSON. */
export function textTablesOf(task: Task, { files, sideInputs, tables }: FoundFiles): PlannedFile[][] {
  const isText = (format: string): boolean => format === 'csv' || format === 'json';
  const { input } = task.inputs;
  return [
    ...(input?.kind === 'files' && isText(input.format.kind) ? [files] : []),
    ...sideInputsOf(task).flatMap(([name, { format }]) => (isText(format.kind) ? [sideInputs[name]!] : [])),
    ...Object.entries(tablesOf(task)).flatMap(([name, source]) =>
      source.kind === 'files' && source.format !== 'parquet' ? [tables[name]!.files] : [],
    ),
  ];
}
