/** What row counts show about the outputs of a cursor. */

import { asWarnings, joinNotes, type Notes, notesAbout } from '../../../base/notes.ts';
import { isExport, type Job } from '../document/job.ts';
import { tasksOfCursor } from '../document/link-cursors.ts';
import { tableSourcesOf, upstreamOf } from '../document/task-graph.ts';
import { STAGING_ADVICE } from './row-hazards.ts';

const WARNING = `only changed rows are read, and its program is not known to map each of them to one row, so the output may have outdated rows or partial totals. ${STAGING_ADVICE}`;

/**
 * A function or command can't be examined as a query can. Its counts can still show that it does not map each row to one row.
 * @param rowsOf how many rows a finished task has given
 */
export function rowCountWarnings(job: Job, rowsOf: (task: string) => number): Notes {
  const sources = Object.values(job.tasks).filter(({ cursor }) => cursor && !cursor.isAppended);
  const isPartial = (name: string): boolean => upstreamOf(job.tasks, name).some((task) => sources.includes(task));
  const uneven = [...new Set(sources.flatMap((source) => tasksOfCursor(job, source)))].filter((task) => {
    if (task.program.kind === 'sql' || isExport(task.program)) return false;
    const inputs = [...new Set(tableSourcesOf(task))].filter(isPartial);
    // Equal counts can be chance, as for the total of one row. With `batches`, the user says that rows don't depend on each other.
    return inputs.length > 0 && (!task.isBatched || inputs.reduce((sum, name) => sum + rowsOf(name), 0) !== rowsOf(task.name));
  });
  return joinNotes(...uneven.map(({ name }) => notesAbout(name, asWarnings([WARNING]))));
}
