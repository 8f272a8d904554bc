import { fileSourcesOf, type Job } from '../document/job.ts';

/** A path of Pangu may be written with or without its cluster. */
export const withoutCluster = (path: string): string => path.replace(/^pangu:\/\/[^/]*/, '');

/** Whether the directory may contain input files of the job, in which case overwriting it could be a mistake. */
export function holdsInput({ tasks }: Job, directory: string): boolean {
  const prefix = `${withoutCluster(directory)}/`;
  return Object.values(tasks)
    .filter(({ when }) => when === undefined)
    .flatMap(fileSourcesOf)
    .some(({ filePattern }) => {
      const pattern = withoutCluster(filePattern);
      const fixed = pattern.replace(/[*?[{\\].*$/s, '');
      // A pattern without wildcards or escapes may name a directory, and then covers all files in it.
      const start = fixed === pattern ? `${fixed.replace(/\/+$/, '')}/` : fixed;
      return prefix.startsWith(start) || start.startsWith(prefix);
    });
}
