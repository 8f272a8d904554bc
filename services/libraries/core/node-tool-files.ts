/** Finds the files that the settings of a Node.js project name for its package manager: patches, local overrides and pnpm's hooks. */
import { tryOr } from '../../base/errors.ts';
import { filesAt, localPath } from './local-paths.ts';
import { type Json, readPnpmSettings } from './node-manifests.ts';
import { objectOf } from './object-of.ts';
import type { ProjectReader } from './project.ts';
import { listOf, wordsIn } from './pyproject.ts';

export function toolFiles(project: ProjectReader, document: Json): string[] {
  const pnpm = readPnpmSettings(project);
  const named = [document, objectOf(document.pnpm), pnpm].flatMap(({ patchedDependencies, overrides, resolutions }) => [
    ...Object.values(objectOf(patchedDependencies)).map(String),
    ...wordsIn([overrides, resolutions]).filter((word) => /^(?:file|link):/.test(word)),
  ]);
  const paths = ['patches', '.yarn/patches', ...named].map((each) => localPath(each, '.', 'a patch or an override'));
  const hooks = listOf(pnpm.pnpmfile ?? npmSetting(project, 'pnpmfile') ?? ['.pnpmfile.cjs', '.pnpmfile.mjs']).map(String);
  return [...paths.flatMap((path) => filesAt(project, path)), ...withImports(project, hooks)];
}

export function npmSetting(project: ProjectReader, name: string): string | undefined {
  const text = project.kindOf('.npmrc') === 'file' ? project.read('.npmrc') : '';
  return new RegExp(`^${name} *= *"?([^"\\s]+)`, 'm').exec(text)?.[1];
}

/** The modules, and the files that they name by a relative path, at any depth. */
function withImports(project: ProjectReader, modules: readonly string[]): string[] {
  const resolve = (name: string, from: string): string[] => {
    const path = tryOr(() => localPath(name, from.replace(/[^/]*$/, ''), from), undefined);
    return path ? ['', '.js', '.json', '/index.js'].map((end) => path + end).filter((each) => project.kindOf(each) === 'file') : [];
  };
  const files = new Set(modules.flatMap((name) => resolve(name, '')));
  for (const file of files) {
    const names = /\.[cm]?js$/.test(file) ? project.read(file).matchAll(/["'`](\.\.?\/[^"'`\n]+)/g) : [];
    for (const [, name] of names) for (const each of resolve(name!, file)) files.add(each);
  }
  return [...files];
}
