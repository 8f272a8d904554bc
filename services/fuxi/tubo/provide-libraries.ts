/** Makes a task's libraries available in its container. */
import { existsSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../base/errors.ts';
import { type Libraries, openProject, planInstalls } from '../../libraries/client.ts';
import type { Installer, LibraryRequest, ProvidedLibraries } from '../../libraries/contract.ts';
import type { BatchRequest } from '../batch-contract.ts';
import { FuxiError } from '../contract.ts';
import { librariesOnNode } from '../core/duckdb/default-libraries.ts';
import { hasPrivateDatabase } from '../core/kinds/duckdb.ts';
import { storageFailure } from '../runner/failures.ts';

interface Options {
  /** The container's directory, with the task's files in `work`. */
  directory: string;
  /** As in the project's manifest. */
  member?: string | undefined;
  libraries: Libraries;
  installer: Installer;
  signal: AbortSignal;
}

const librariesOf = ({ program, libraries = {} }: BatchRequest): LibraryRequest =>
  hasPrivateDatabase(program) ? librariesOnNode(libraries) : libraries;

/** Undefined if the task has nothing to install. Errors: InstallFailed, StorageFailed. */
export async function provideLibraries(request: BatchRequest, options: Options): Promise<ProvidedLibraries | undefined> {
  const { directory, libraries, installer, signal } = options;
  const project = join(directory, 'work');
  let provided: ProvidedLibraries | undefined;
  try {
    // A package that brings its own node_modules needs no install.
    const hasNodeModules = existsSync(join(project, 'node_modules'));
    const plans = planInstalls(
      openProject(project, { isConfined: true }),
      { ...librariesOf(request), member: options.member },
      { hasNodeModules },
    );
    if (plans.length === 0) return undefined;
    const environments = join(directory, 'venv');
    provided = await libraries.provide(plans, { project, environments, quotaGroup: request.job.quotaGroup ?? '', installer, signal });
    // This link serves the modules that the runner keeps beside the working directory.
    if (provided.nodeModules) await symlink(provided.nodeModules, join(directory, 'node_modules'));
    return provided;
  } catch (error) {
    provided?.release();
    if (hasCode(error, 'InstallFailed')) throw new FuxiError('InstallFailed', error.reason, { cause: error });
    throw storageFailure(error, 'prepare the libraries');
  }
}
