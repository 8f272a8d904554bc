/** Finds the npm packages whose settings a project's tsconfig.json extends, directly or through other files of the project. */
import stripJsonComments from 'strip-json-comments';
import { tryOr } from '../../base/errors.ts';
import { localPath } from './local-paths.ts';
import type { ProjectReader } from './project.ts';

export function extendedPackages(project: ProjectReader, config: string): string[] {
  const packages: string[] = [];
  const files = new Set([config]);
  for (const file of files) {
    for (const name of extendedBy(project, file)) {
      if (!/^[./]/.test(name)) packages.push(/^(?:@[^/]*\/)?[^/]*/.exec(name)![0]);
      const path = name.startsWith('.') && tryOr(() => localPath(name, file.replace(/[^/]*$/, ''), file), undefined);
      if (path) files.add(project.kindOf(path) === 'file' ? path : `${path}.json`);
    }
  }
  return packages;
}

/** Empty for a file that is missing or invalid. */
function extendedBy(project: ProjectReader, file: string): string[] {
  if (project.kindOf(file) !== 'file') return [];
  // `trim` removes a byte order mark.
  const read = (): unknown => JSON.parse(stripJsonComments(project.read(file).trim(), { trailingCommas: true })).extends;
  return [tryOr(read, undefined)].flat().filter((name) => typeof name === 'string');
}
