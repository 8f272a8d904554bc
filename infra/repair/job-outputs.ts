/** The outputs that a repair treats specially: exports, which lineage does not record, and merges, which no later period replaces. */
import { outputOf } from '../../activities/fuxi/schedule/match-outputs.ts';
import { outsidePath } from '../../services/datasets/core/outside-path.ts';
import { declaredOutputs } from '../../services/fuxi/core/document/declared-data.ts';
import { hasCursor, isExport, isExtract, type Job, type Task } from '../../services/fuxi/core/document/job.ts';
import { batchOf } from '../../services/fuxi/core/document/row-changes.ts';
import { upstreamOf } from '../../services/fuxi/core/document/task-graph.ts';
import { type JsonObject, mentionsDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import { BATCH_COLUMN } from '../../services/fuxi/tables-contract.ts';
import type { Output } from '../../services/lineage/contract.ts';
import { plainPath } from '../../services/lineage/core/locations.ts';

/** All that a job publishes or exports. */
export const writtenOutputs = (job: Job): Output[] => [...declaredOutputs(job).map(outputOf), ...exportedOutputs(job)];

export const exportedOutputs = (job: Job): Output[] => Object.values(job.tasks).flatMap((task) => exportOf(job, task) ?? []);

function exportOf(job: Job, { name, program }: Task): Output | undefined {
  if (!isExport(program)) return undefined;
  const [{ connection, to }, group] = [program, job.quotaGroup];
  if ('prefix' in to) return { location: plainPath(outsidePath({ group, connection, key: to.prefix })) };
  const batch = to.append && batchOf(job, name);
  const location = `database://${connection}@${encodeURIComponent(group)}/${to.table}`;
  return { location, ...(batch && { partition: { [BATCH_COLUMN]: batch } }) };
}

/** The tables into which each period merges rows of its own, by `key`. */
export const mergedOutputs = (document: JsonObject, job: Job): Output[] =>
  Object.values(job.tasks).flatMap((task) => {
    const { name, load, program } = task;
    const isMerge = load?.key || (isExport(program) && 'key' in program.to);
    return isMerge && mayDependOnDate(document, job, name) ? (exportOf(job, task) ?? outputOf({ task: name, ...load! })) : [];
  });

/** With a cursor, any run brings the newest rows. A user's program can read the date without a placeholder. */
function mayDependOnDate(document: JsonObject, { tasks }: Job, task: string): boolean {
  if (document.pipeline) return true;
  const programs = upstreamOf(tasks, task).map(({ program }) => program);
  return !programs.some(hasCursor) && (mentionsDate(document) || programs.some((each) => !('sql' in each || 'connection' in each)));
}

/** The outside tables that a job writes and may also read. A query is in the database's own dialect, so any mention of the name counts. */
export function rereadExports(job: Job): Output[] {
  const tasks = Object.values(job.tasks);
  const reads = tasks.map(({ program }) => program).filter(isExtract);
  return tasks.flatMap((task) => {
    const { program } = task;
    if (!isExport(program) || !('table' in program.to)) return [];
    const name = wordsOf(program.to.table.split('.').at(-1)!);
    const isRead = reads.some(
      ({ connection, source }) => connection === program.connection && wordsOf(source.table ?? source.query!).includes(name),
    );
    return isRead ? exportOf(job, task)! : [];
  });
}

const wordsOf = (sql: string): string => ` ${sql} `.toLowerCase().replace(/[^\p{L}\p{N}_]+/gu, ' ');
