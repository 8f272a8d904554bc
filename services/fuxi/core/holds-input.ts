import type { Job } from './job.ts';

/** Whether the directory may contain input files of the job, in which case overwriting it could be a mistake. */
export function holdsInput({ tasks }: Job, directory: string): boolean {
  const inputs = Object.values(tasks).flatMap(({ input, sideInputs = {} }) => [input, ...Object.values(sideInputs)]);
  return inputs
    .flatMap((input) => (input.kind === 'files' ? input.sources : []))
    .some(({ filePattern }) => {
      const fixed = filePattern.replace(/[*?[{\\].*$/s, '');
      // A pattern without wildcards or escapes may name a directory, and then covers all files in it.
      const start = fixed === filePattern ? `${fixed.replace(/\/+$/, '')}/` : fixed;
      return `${directory}/`.startsWith(start) || start.startsWith(`${directory}/`);
    });
}
