/** Finds the npm packages whose settings a project's tsconfig.json extends, directly or through other files of the project. */
import { tryOr } from '../../base/errors.ts';
import { localPath } from './local-paths.ts';
import type { ProjectReader } from './project.ts';

const STRING_OR_COMMENT = /("(?:\\.|[^"\\])*")|\/\/.*|\/\*[\s\S]*?\*\//g;
const EXTENDS = /"extends"\s*:\s*("[^"]*"|\[[^\]]*\])/;

export function extendedPackages(project: ProjectReader, config: string): string[] {
  const packages: string[] = [];
  const files = new Set([config]);
  for (const file of files) {
    const text = project.kindOf(file) === 'file' ? tryOr(() => project.read(file), '') : '';
    const value = EXTENDS.exec(text.replace(STRING_OR_COMMENT, '$1'))?.[1] ?? '';
    for (const [, name] of value.matchAll(/"([^"]+)"/g)) {
      if (!/^[./]/.test(name!)) packages.push(/^(?:@[^/]*\/)?[^/]*/.exec(name!)![0]);
      const path = name!.startsWith('.') && tryOr(() => localPath(name!, file.replace(/[^/]*$/, ''), file), undefined);
      if (path) files.add(project.kindOf(path) === 'file' ? path : `${path}.json`);
    }
  }
  return packages;
}
