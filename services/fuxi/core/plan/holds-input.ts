import { fileSourcesOf } from '../document/inputs.ts';
import type { Job } from '../document/job.ts';

/** A path of Pangu may be written with or without its cluster. */
export const withoutCluster = (path: string): string => path.replace(/^pangu:\/\/[^/]*/, '');

/** Whether the directory may contain input files of the job, in which case overwriting it could be a mistake. */
export function holdsInput(job: Job, directory: string): boolean {
  const prefix = `${withoutCluster(directory)}/`;
  if (!inputStarts.has(job)) inputStarts.set(job, inputStartsOf(job));
  return inputStarts.get(job)!.some((start) => prefix.startsWith(start) || start.startsWith(prefix));
}

/** Each of a job's outputs is compared with them. */
const inputStarts = new WeakMap<Job, string[]>();

const inputStartsOf = ({ tasks }: Job): string[] =>
  Object.values(tasks)
    .filter(({ when }) => when === undefined)
    .flatMap(fileSourcesOf)
    .map(({ filePattern }) => {
      const pattern = withoutCluster(filePattern);
      const fixed = pattern.replace(/[*?[{\\].*$/s, '');
      // A pattern without wildcards or escapes may name a directory, and then covers all files in it.
      return fixed === pattern ? `${fixed.replace(/\/+$/, '')}/` : fixed;
    });
