import { type Job, publishedOutput, type Task } from './job.ts';

/**
 * Warns of a query that names a file such as `extract/a.csv`, if the task `extract` writes files. Such a path means a file that is sent with the job.
 * That is no mistake in itself, but the query fails if there is none, and reads old rows if an earlier local run has left one.
 * @param sentPaths the relative paths in the task's query
 */
export function shadowedFileWarnings({ tasks }: Job, { name }: Task, sentPaths: readonly string[]): string[] {
  return [...new Set(sentPaths)].flatMap((path) => {
    const writer = Object.values(tasks).find((task) => path.startsWith(`${task.name}/`) && publishedOutput(task)?.isTree);
    if (!writer) return [];
    const advice = `To read the files that it has written, add "input": { "files": ${JSON.stringify(path)} } and select from input`;
    return `${name}: ${path} means a file that is sent with the job, not one that ${writer.name} writes. ${advice}`;
  });
}
