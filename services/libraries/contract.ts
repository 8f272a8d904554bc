/** The libraries that a task's programs import: what a job asks for, and where installed libraries are stored. */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { isRequirement } from './core/requirement.ts';

export interface LibraryRequest {
  /** The Python requirements that the job document lists, such as `pandas==2.3`. */
  requirements?: string[];
  /** Use the requirement files at the top of the task's working directory, if there are any. */
  files?: true;
  /** Add a recent pyarrow, unless the requirements bring one. */
  needsArrow?: true;
}

export const requirementsSchema = z
  .array(
    z
      .string()
      .max(1_000)
      .refine(isRequirement, {
        error: ({ input }) =>
          `${JSON.stringify(input)} is not a requirement such as "pandas==2.3"; options and local paths belong in requirements.txt`,
      }),
  )
  .max(500);

export type Language = 'python' | 'node';

/** The Pangu directory of installed libraries, with one `<key>.tgz` for each install. */
export const LIBRARIES_DIRECTORY = '/.fuxi/libraries';

export const LIBRARY_CODES = [
  'InstallFailed', // the requirements are invalid, or their installer failed
] as const;

export class LibraryError extends FeitianError<(typeof LIBRARY_CODES)[number]> {
  static readonly codes = LIBRARY_CODES;
}
