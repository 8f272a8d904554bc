/** Reads the files that describe a Node.js project. Errors: InstallFailed. */
import { parse } from 'yaml';
import { messageOf } from '../../base/errors.ts';
import { LibraryError } from '../contract.ts';
import { objectOf } from './object-of.ts';
import type { ProjectReader } from './project.ts';

export type Json = Record<string, unknown>;

export const PNPM_SETTINGS = 'pnpm-workspace.yaml';
export const RUNTIME_LISTS = ['dependencies', 'optionalDependencies'];

export const pathIn = (directory: string, name: string): string => (directory === '.' ? name : `${directory}/${name}`);

export const readJson = (project: ProjectReader, path: string): Json => readAs(project, path, 'JSON', JSON.parse);
export const readPackageJson = (project: ProjectReader, directory: string): Json => readJson(project, pathIn(directory, 'package.json'));
export const readPnpmSettings = (project: ProjectReader): Json => readAs(project, PNPM_SETTINGS, 'YAML', parse);

/** Empty if the file is missing. */
function readAs(project: ProjectReader, path: string, format: string, parseText: (text: string) => unknown): Json {
  if (project.kindOf(path) !== 'file') return {};
  const text = project.read(path);
  try {
    return objectOf(parseText(text));
  } catch (error) {
    throw new LibraryError('InstallFailed', `${path} is not ${format}: ${messageOf(error)}`, { cause: error });
  }
}
