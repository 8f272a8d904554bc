/** Tells whether a task's result depends on how Feitian reads text. */
import { sideInputsOf, tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { keyOf, type Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { type FoundFiles, textTablesOf } from './find-archives.ts';

const PARQUET_NAME = /\.(parquet|pq)$/i;
/** A query may read such files of its project. */
const SENT_TABLE = /\.([ct]sv|zip|xls[xm])\b/i;

/** Release 0.5 guessed encodings, read totals as data, compared dates as text, and dropped keys of JSON. So its outputs are not reused. */
export function textReaderVersions(task: Task, found: FoundFiles): Versions {
  if (readsTextTables(task, found) || decodesRecords(task)) return { [keyOf('reader', 'text')]: '2' };
  // The table of an earlier task may have dates as text. A format outdates no trial, but the task that has read that text does.
  const queriesTask = task.program.kind === 'sql' && Object.values(tablesOf(task)).some(({ kind }) => kind === 'task');
  return queriesTask ? { [keyOf('format', 'dates')]: '2' } : {};
}

function readsTextTables(task: Task, found: FoundFiles): boolean {
  const { program } = task;
  if (program.kind === 'sql' && SENT_TABLE.test(program.sql)) return true;
  const kinds = Object.values(tablesOf(task)).map(({ kind }) => kind);
  // The files of an earlier task are not listed yet.
  if (kinds.includes('tree-table')) return true;
  return textTablesOf(task, found).some((files) => files.some(({ path }) => !PARQUET_NAME.test(path)));
}

/** Other programs get bytes. */
function decodesRecords(task: Task): boolean {
  const { input } = task.inputs;
  if (task.program.kind === 'module') return input?.kind === 'files';
  if (task.program.kind !== 'sql') return false;
  const piped = [...(input?.kind === 'files' ? [input] : []), ...sideInputsOf(task).map(([, side]) => side)];
  return input?.kind === 'shuffle' || piped.some(({ format }) => format.kind === 'lines');
}
