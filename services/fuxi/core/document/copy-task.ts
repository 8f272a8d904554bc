/** Parses tasks with the built-in operator `copy`, which copies whole files to a directory, keeping their paths relative to the source. */
import type { ReportProblem } from '../../../base/problems.ts';
import { isSharedDirectoryPath } from '../../../datasets/core/shared-path.ts';
import type { CopyProgram } from '../../contract.ts';
import type { Job, Task } from './job.ts';

export function parseCopy(options: object | undefined, at: string, refuse: ReportProblem): CopyProgram {
  if (options) refuse(at, '"copy" has no options; leave them out');
  return { kind: 'copy', to: '', overwrite: false };
}

/** Completes a parsed copy task once its pipes are known. Copied files appear one by one, so the job has no output to publish for this task. */
export function completeCopy(task: Task, program: CopyProgram, refuse: ReportProblem): Task {
  const { name, inputs, output } = task;
  if (inputs.input?.kind !== 'files' || output.kind !== 'files') {
    refuse(
      `tasks.${name}.run.operator`,
      '"copy" reads files and writes files; add a pipe from files to it, and one from it to a directory',
    );
    return task;
  }
  const { directory, overwrite } = output;
  return {
    ...task,
    program: { ...program, to: directory, overwrite: overwrite === true },
    inputs: { input: { ...inputs.input, format: { kind: 'file' } } },
    output: { kind: 'none' },
  };
}

/** The job's copy destinations outside Pangu (`file://`). The job keeps private staging files there too. */
export function sharedCopyDestinations({ tasks }: Job): string[] {
  return Object.values(tasks).flatMap(({ program }) => (program.kind === 'copy' && isSharedDirectoryPath(program.to) ? [program.to] : []));
}

/** The name of a file in the copy: its path relative to the directory that the pattern names, or to the last one before a wildcard. */
export function nameInCopy(pattern: string, path: string): string {
  const patternNames = namesOf(pattern);
  const names = namesOf(path);
  const isBelow = names.length > patternNames.length && patternNames.every((name, i) => name === names[i]);
  const firstWildcard = patternNames.findIndex((name) => /[*?[{]/.test(name.replace(/\\./g, '')));
  const prefixLength = isBelow ? patternNames.length : firstWildcard < 0 ? names.length : firstWildcard;
  return names.slice(Math.min(prefixLength, names.length - 1)).join('/');
}

const namesOf = (path: string): string[] =>
  path
    .replace(/^pangu:\/\/[^/]*|^file:\/\//, '')
    .split('/')
    .filter((name) => name !== '');
