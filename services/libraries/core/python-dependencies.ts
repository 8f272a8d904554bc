/** Finds the file that lists a project's Python dependencies, the tool that installs them, and the local packages among them. */
import { LibraryError } from '../contract.ts';
import { type LocalPackage, localPackage } from './local-package.ts';
import { localPath, textsOf } from './local-paths.ts';
import { objectOf } from './object-of.ts';
import type { ProjectReader } from './project.ts';
import { fieldOf, isDynamic, listOf, readPyproject, type Table, tableAt } from './pyproject.ts';
import { readRequirements } from './requirements-file.ts';
import { memberAround, uvMembers } from './workspace.ts';

export interface Dependencies {
  tool: 'requirements' | 'pyproject' | 'uv' | 'poetry';
  /** The file that decides the versions. */
  file: string;
  texts: Record<string, string>;
  packages: LocalPackage[];
  constraints: string[];
  /** The options of `uv sync` that select the members of a workspace. */
  memberOptions?: string[];
}

interface PathSource {
  mention: string;
  wantsEditable: boolean;
}

/** With no other settings than these, `uv sync` installs what pip does. */
const UV_BUILD_SETTINGS = ['build-backend', 'cache-keys', 'default-groups', 'dev-dependencies', 'managed', 'package', 'required-version'];

export function listedRequirements(project: ProjectReader): Dependencies | undefined {
  if (project.kindOf('requirements.txt') !== 'file') return undefined;
  const { hasRequirements, ...found } = readRequirements(project, 'requirements.txt');
  return hasRequirements ? { tool: 'requirements', file: 'requirements.txt', ...found } : undefined;
}

/** Undefined if there are none: many projects have the file only for the settings of their tools. */
export function declaredDependencies(project: ProjectReader, document: Table, member?: string): Dependencies | undefined {
  const { python: _python, ...ofPoetry } = tableAt(document, 'tool.poetry.dependencies');
  const hasDynamic = isDynamic(document, 'dependencies');
  const has = (path: string): boolean => project.kindOf(path) === 'file';
  const members = uvMembers(project, document);
  // At a root without [project], uv installs the default groups.
  const hasOnlyGroups = !('project' in document) && 'dependency-groups' in document && has('uv.lock');
  const hasOwn = listOf(tableAt(document, 'project').dependencies).length + Object.keys(ofPoetry).length > 0 || hasDynamic;
  if (!hasOwn && !hasOnlyGroups && members.length === 0) return undefined;

  const lock = ['uv.lock', 'poetry.lock'].find(has);
  if (lock === undefined && members.length === 0) assertNeedsNoLock(project, document);
  const isPoetry = lock ? lock === 'poetry.lock' : ['dependencies', 'source'].some((key) => key in tableAt(document, 'tool.poetry'));
  const hasUvSettings = has('uv.toml') || Object.keys(tableAt(document, 'tool.uv')).some((key) => !UV_BUILD_SETTINGS.includes(key));
  const tool = isPoetry ? 'poetry' : lock || hasUvSettings ? 'uv' : 'pyproject';
  const file = lock ?? 'pyproject.toml';
  const texts = textsOf(project, ['pyproject.toml', file, ...(tool === 'uv' ? ['uv.toml'].filter(has) : [])]);

  const locked = texts[file]!.replaceAll('\r\n', '\n');
  const sources = lock
    ? isPoetry
      ? poetryLockSources(locked)
      : uvLockSources(locked)
    : isPoetry
      ? poetrySources(document)
      : uvWorkspaceSources(project, members);
  const packages = sources.flatMap(({ mention, wantsEditable }) => {
    const path = localPath(mention, '.', file);
    return path === undefined || path === '.' ? [] : [localPackage(project, path, { wantsEditable })];
  });
  // Only a build of the project itself reveals dynamic dependencies.
  if (hasDynamic && !lock && !isPoetry) packages.push(localPackage(project, '.', { wantsEditable: true }));
  const isWorkspace = tool === 'uv' && members.length > 0;
  return { tool, file, texts, packages, constraints: [], ...(isWorkspace && { memberOptions: selectMembers(project, members, member) }) };
}

/** Selects all members. If some are declared to conflict, it selects the one that has the document, or else the root. */
function selectMembers(project: ProjectReader, members: readonly string[], member: string | undefined): string[] {
  const documentOf = (directory: string): Table => readPyproject(project, `${directory}/pyproject.toml`);
  const conflicts = ['.', ...members].flatMap((each) => listOf(tableAt(documentOf(each), 'tool.uv').conflicts));
  const isPackage = (item: unknown): boolean => !('extra' in objectOf(item) || 'group' in objectOf(item));
  const hasConflict = conflicts.some((items) => listOf(items).filter(isPackage).length > 1);
  const root = fieldOf(documentOf('.'), 'name');
  const withoutRoot = root === undefined ? [] : [`--no-install-package=${root}`];
  if (!hasConflict) return ['--all-packages', ...withoutRoot];
  const current = memberAround(members, member);
  return current ? [`--package=${fieldOf(documentOf(current), 'name')}`, ...withoutRoot] : withoutRoot;
}

/** What the lock file of a workspace would name. */
function uvWorkspaceSources(project: ProjectReader, members: readonly string[]): PathSource[] {
  return ['.', ...members].flatMap((member) => {
    const sources = Object.values(tableAt(readPyproject(project, `${member}/pyproject.toml`), 'tool.uv.sources'))
      .flat()
      .map(objectOf);
    const local = sources.filter(({ path }) => typeof path === 'string' && !path.startsWith('/'));
    return [
      { mention: member, wantsEditable: true },
      ...local.map(({ path, editable }) => ({ mention: `${member}/${path}`, wantsEditable: editable === true })),
    ];
  });
}

// Lock files are searched and not parsed, because they can have megabytes and every task needs their plan. Their tools write them in one layout.

function uvLockSources(lock: string): PathSource[] {
  const sources = lock.matchAll(/^source = \{ (path|directory|editable|virtual|registry) = "(?!\w+:\/\/)([^"]+)"/gm);
  return [...sources].map(([, kind, mention]) => ({ mention: mention!, wantsEditable: kind === 'editable' || kind === 'virtual' }));
}

function poetryLockSources(lock: string): PathSource[] {
  return lock.split('\n[[package]]\n').flatMap((entry) => {
    const mention = /^type = "(?:file|directory)"\nurl = "([^"]+)"/m.exec(entry)?.[1];
    return mention === undefined ? [] : [{ mention, wantsEditable: /^develop = true/m.test(entry) }];
  });
}

/** Poetry locks all groups, so it needs their local packages too. */
function poetrySources(document: Table): PathSource[] {
  const poetry = tableAt(document, 'tool.poetry');
  const groups = Object.values(objectOf(poetry.group)).map((group) => objectOf(group).dependencies);
  return [poetry.dependencies, poetry['dev-dependencies'], ...groups]
    .flatMap((table) => Object.values(objectOf(table)).flat().map(objectOf))
    .flatMap(({ path, develop }) => (typeof path === 'string' ? [{ mention: path, wantsEditable: develop === true }] : []));
}

/** Refuses projects that would get other packages than their author has. */
function assertNeedsNoLock(project: ProjectReader, document: Table): void {
  const unsupported = ['pdm.lock', 'pylock.toml'].find((path) => project.kindOf(path));
  if (unsupported) throw new LibraryError('InstallFailed', `${unsupported} can't be installed; export it as requirements.txt`);
  if ('sources' in tableAt(document, 'tool.uv'))
    throw new LibraryError('InstallFailed', 'pyproject.toml has sources of uv, but there is no uv.lock; run "uv lock"');
}
