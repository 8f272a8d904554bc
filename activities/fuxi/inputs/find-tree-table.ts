/** Finds the files of an earlier task that a query reads as a table. They are named as in the document: `<task>/<name>`. */

import { hasCode } from '../../../services/base/errors.ts';
import { asWarnings, joinNotes, type Notes } from '../../../services/base/notes.ts';
import { isLakeMetadata, patternMatcher, refuseLakeTables, visibleFiles } from '../../../services/datasets/client.ts';
import type { SourceOf } from '../../../services/fuxi/core/document/job.ts';
import { filesAdvice } from '../../../services/fuxi/core/document/task-graph.ts';
import type { TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { refuse } from '../failures.ts';
import { locateFiles, type PlannedFile, readAs } from './find-input.ts';
import type { FoundTable } from './find-tables.ts';
import { treeFiles } from './tree-files.ts';

const NAMES_SHOWN_MAX = 5;

/** @param table that of the task that has written the files. Failures: InputNotFound, InvalidJob, KeptOutputLost. */
export async function findTreeTable(
  pangu: PanguClient,
  { runId, task }: { runId: string; task: string },
  { writer, pattern }: SourceOf<'tree-table'>,
  table: TaskTable,
): Promise<{ files: PlannedFile[] } & Notes> {
  const named = `${writer}/${pattern}`;
  const all = (await treeFiles(pangu, runId, table)).map((file) => ({ path: `${writer}/${file.name}`, stored: file }));
  const matches = patternMatcher(named);
  const matched = all.filter(({ path }) => matches(path));
  const { visible, note } = visibleFiles(named, matched);
  if (visible.length === 0)
    throw refuse('InputNotFound', `task ${task}: no file matches ${named}; ${writer} has written ${describeFiles(all)}`);
  const metadata = all.map(({ path }) => path).filter(isLakeMetadata);
  const list = async (directory: string): Promise<string[]> => metadata.filter((path) => path.startsWith(directory));
  await refuseLakeTables(named, visible, { mayHaveMetadata: () => metadata.length > 0, list }).catch((error) => {
    throw hasCode(error, 'InvalidJob') ? refuse('InvalidJob', `task ${task}: ${error.reason}`) : error;
  });

  const located = await locateFiles(
    pangu,
    visible.map(({ stored: { path, size, version, content } }) => ({ path, size, id: version, version: content })),
  );
  const files = located.map((file, i) => readAs(file, visible[i]!.path));
  return { files, ...asWarnings(note ? [note] : []) };
}

/** A function that only writes files gives an empty table, which its reader may have mistaken for those files. */
export function withMissingRowsWarning(found: FoundTable, { task, treePlaces }: TaskTable): FoundTable {
  if (!treePlaces || found.reading.columns.length > 0) return found;
  return { ...found, ...joinNotes(found, asWarnings([`${task} has returned no rows. ${filesAdvice(task)}`])) };
}

function describeFiles(files: readonly { stored: { name: string } }[]): string {
  if (files.length === 0) return 'no files';
  const names = files.slice(0, NAMES_SHOWN_MAX).map(({ stored }) => stored.name);
  return `${names.join(', ')}${files.length > names.length ? ` and ${files.length - names.length} more` : ''}`;
}
