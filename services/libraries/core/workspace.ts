/** Finds the members of a workspace of npm, pnpm, Yarn, Bun or uv. The tool gets their manifests, and has the last word. */
import ignore from 'ignore';
import { localPath } from './local-paths.ts';
import { readPackageJson, readPnpmSettings } from './node-manifests.ts';
import { objectOf } from './object-of.ts';
import type { ProjectReader } from './project.ts';
import { listOf, type Table, tableAt } from './pyproject.ts';

export function nodeMembers(project: ProjectReader): string[] {
  const { workspaces } = readPackageJson(project, '.');
  const patterns = readPnpmSettings(project).packages ?? (Array.isArray(workspaces) ? workspaces : objectOf(workspaces).packages);
  return findMembers(project, listOf(patterns).map(String), 'package.json');
}

export function uvMembers(project: ProjectReader, document: Table): string[] {
  const { members, exclude } = tableAt(document, 'tool.uv.workspace');
  return findMembers(project, [...listOf(members).map(String), ...listOf(exclude).map((each) => `!${each}`)], 'pyproject.toml');
}

/** The innermost member that has a directory. */
export const memberAround = (members: readonly string[], directory: string | undefined): string | undefined =>
  members.findLast((member) => `${directory ?? ''}/`.startsWith(`${member}/`));

/** The sorted directories that match the patterns and have the manifest, without the root. A pattern with `!` excludes. */
function findMembers(project: ProjectReader, patterns: readonly string[], manifest: string): string[] {
  const rules = ignore({ ignorecase: false });
  const tops = new Set<string>();
  for (const pattern of patterns.flatMap(expandBraces)) {
    const sign = pattern.startsWith('!') ? '!' : '';
    const glob = localPath(pattern.replace(/^!?\/*/, ''), '.', 'the workspace') ?? '.';
    if (glob === '.') continue;
    rules.add(`${sign}/${glob}/${manifest}`);
    if (!sign) tops.add(glob.replace(/(?:^|\/)[^/]*[*?[].*/, '') || '.');
  }
  const files = [...tops].flatMap((top) => (project.kindOf(top) === 'directory' ? project.filesBelow(top) : []));
  const manifests = files.filter((file) => file.endsWith(`/${manifest}`) && rules.ignores(file));
  return [...new Set(manifests.map((file) => file.slice(0, -manifest.length - 1)))].sort();
}

/** Expands one pair only, because the number of patterns would double with each. Further pairs match any text. */
function expandBraces(pattern: string): string[] {
  const [pair, choices] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  return pair ? choices!.split(',').map((choice) => pattern.replace(pair, () => choice).replace(/\{[^{}]*\}/g, '*')) : [pattern];
}
