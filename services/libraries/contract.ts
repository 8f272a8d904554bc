/** The libraries that a task's programs import: what a job asks for, and where installed libraries are stored. */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { isRequirement } from './core/requirement.ts';

export interface LibraryRequest {
  /** The Python requirements that the job document lists, such as `pandas==2.3`. */
  requirements?: string[];
  /** Use the requirement files at the top of the task's working directory, if there are any. */
  files?: true;
  /** The directory of the workspace's member that has the document. */
  member?: string | undefined;
  /** Install only the libraries of this language. @default all */
  language?: Language;
  /** Add a recent pyarrow, unless the requirements bring one. */
  needsArrow?: true;
  /** Python finds the node's own packages after the libraries, because the document has not asked for an install. */
  keepsNodePackages?: true;
  /** The Pythons that the requirements work with. */
  pythons?: PythonRange | undefined;
}

export interface PythonRange {
  /** Such as `>=3.10,<3.15`. */
  range: string;
  /** Who asks for it, for messages. */
  source: string;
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

/** An install that is ready to run. */
export interface Installation {
  /** A script for `sh`. It runs code of the job and of its libraries. */
  script: string;
  /** The parent of all directories below. The installer must not own it. */
  directory: string;
  workDirectory: string;
  tmpDirectory: string;
  /** The home directory of a sandboxed installer. */
  home: string;
  /** The directories that the installer writes to. */
  writable: string[];
  /** The installer's variables, with the node's index settings. */
  env: Record<string, string>;
}

/** The image in which a container's installers and programs run. */
export interface InstallerImage {
  /** The same on all nodes. */
  id: string;
  /** Where an installer finds the node's files. */
  nodeRoot: string;
  /** Like `Installer.run`, for a script that needs no files. */
  probe(script: string, onOutput: (bytes: Buffer) => void): Promise<string | undefined>;
}

/** The container on whose behalf libraries are installed. */
export interface Installer {
  /** The user of its programs, if they are sandboxed. */
  uid: number | undefined;
  /** The variables of its programs. */
  env: Record<string, string>;
  image?: InstallerImage | undefined;
  /** Runs the script, and resolves when none of its processes is left. @returns how it failed, such as `exit code 1`; undefined for success */
  run(installation: Installation, onOutput: (bytes: Buffer) => void): Promise<string | undefined>;
  /** Writes to the log that the user reads. */
  print(output: Buffer | string): void;
  /** Tells the job's progress whether the container waits for its libraries. */
  report(isInstalling: boolean): void;
}

/** Installed libraries on this node. They are kept until `release`. */
export interface ProvidedLibraries {
  /** The variables that programs need. */
  env: Record<string, string>;
  /** The top `node_modules`, if there are Node.js libraries. */
  nodeModules?: string;
  /**
   * Set after a new install, and resolves when Pangu has it. Programs may run before, but their results must wait: if this node died, another
   * could install other versions.
   */
  stored?: Promise<unknown>;
  release(): void;
}
