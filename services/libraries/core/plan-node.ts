/**
 * Plans the install of a job's Node.js libraries: the dependencies in its package.json and in those of its workspace, without Feitian, of which
 * programs import only types. The installer gets no sources of the members unless it needs them, so an edit of one installs nothing.
 */
import { tryOr } from '../../base/errors.ts';
import { shellWords } from '../../base/shell-words.ts';
import { LibraryError } from '../contract.ts';
import { extendedPackages } from './extended-packages.ts';
import { filesAt, JOB_OPTIONS, localPath, textsOf } from './local-paths.ts';
import { type Json, PNPM_SETTINGS, pathIn, RUNTIME_LISTS, readJson, readPackageJson, readPnpmSettings } from './node-manifests.ts';
import { NODE_LOCK_FILES, nodePackages } from './node-packages.ts';
import { npmSetting, toolFiles } from './node-tool-files.ts';
import { objectOf } from './object-of.ts';
import type { NodePlan, ProjectReader } from './project.ts';
import { wordsIn } from './pyproject.ts';
import { memberAround, nodeMembers } from './workspace.ts';

const FEITIAN = 'feitian';
const LISTS = [...RUNTIME_LISTS, 'devDependencies', 'peerDependencies'];
const SETTINGS_FILES = ['.npmrc', '.yarnrc', '.yarnrc.yml', PNPM_SETTINGS];
/** For a project that is no workspace. Other scripts, such as `prepare` and `build`, need the project's sources and development tools. */
const KEPT_SCRIPTS = ['preinstall', 'install', 'postinstall'];
const INSTALL_SCRIPTS = [...KEPT_SCRIPTS, 'prepublish', 'preprepare', 'prepare', 'postprepare', 'pnpm:devPreinstall'];
/** This common script is left out, so that it does not make each edit repeat the install. */
const ONLY_GIT_HOOKS = /^husky(?: install)?$/;
/** Scripts that set up Git's hooks need a repository, and must not find one above the node's directory. */
const ADD_REPOSITORY = 'export HUSKY=0; git init --quiet 2> /dev/null || true';
const STUBS = '.feitian-stubs';

/** The project, or a member of its workspace. */
interface Package {
  directory: string;
  /** Its package.json as the installer gets it. */
  document: Json;
  /** The version specifiers of its dependencies. */
  versions: string[];
  isTrimmed: boolean;
}

/** Undefined if there is nothing to install. */
export function planNode(project: ProjectReader, member?: string): NodePlan | undefined {
  const directories = nodeMembers(project);
  const root = directories.length > 0 ? readWorkspacePackage(project, '.') : readSinglePackage(project);
  if (root.document.name === FEITIAN || root.versions.length + directories.length === 0) return undefined;
  if (directories.length === 0 && root.versions.some((version) => version.startsWith('workspace:')))
    throw new LibraryError(
      'InstallFailed',
      'package.json needs members of a workspace; make the root of that workspace the job\'s "project"',
    );
  const members = directories.map((directory) => readWorkspacePackage(project, directory));
  const plan = planPackages(project, root, members);
  if (members.length === 0) return plan;

  const scripts = [root, ...members].flatMap((each) => scriptsOf(project, each));
  const needsSources = usesSources(project, [root, ...members]);
  // The tools link only scripts that exist, and pnpm reads their first line. The stubs are removed, so that no library can import one.
  const stubs = needsSources ? [] : scripts.filter((path) => !plan.files.includes(path));
  const firstLines = stubs.map((path) => [path, /^#!.*\r?\n/.exec(tryOr(() => project.read(path), ''))?.[0] ?? '']);
  const removed = [...stubs, ...directories.map((each) => `${each}/package.json`), STUBS];
  return {
    language: 'node',
    files: [...new Set([...plan.files, ...stubs])].sort(),
    texts: { ...plan.texts, ...Object.fromEntries(firstLines), [STUBS]: JSON.stringify(removed) },
    build: [
      ...(needsSources ? [ADD_REPOSITORY, ...plan.build, 'rm -rf .git'] : plan.build),
      shellWords(['node', '-e', `JSON.parse(fs.readFileSync("${STUBS}")).map((path) => fs.rmSync(path, { force: true }))`]),
    ],
    notes: plan.notes,
    needsSources,
    workspace: { names: members.map(({ document }) => String(document.name)), scripts, current: memberAround(directories, member) },
  };
}

/** The install from manifests, lock files and settings, and the local files that these name. */
function planPackages(project: ProjectReader, root: Package, members: readonly Package[]): NodePlan {
  const all = [root, ...members];
  const isFile = (path: string): boolean => project.kindOf(path) === 'file';
  const present = all
    .flatMap(({ directory }) => [...NODE_LOCK_FILES, ...SETTINGS_FILES].map((name) => pathIn(directory, name)))
    .filter(isFile);
  const texts = textsOf(
    project,
    present.filter((path) => !path.endsWith('bun.lockb')),
  );
  const local = toolFiles(project, root.document);
  for (const { directory, document, versions } of all) {
    const manifest = pathIn(directory, 'package.json');
    if (isFile(manifest)) texts[manifest] = JSON.stringify(document);
    for (const version of versions.filter((each) => /^(?:file:|link:|\.)/.test(each)))
      local.push(...filesAt(project, localPath(version, directory, manifest)));
  }
  for (const lock of present.filter((path) => path.endsWith('.json')))
    texts[lock] = JSON.stringify(lockWithoutFeitian(readJson(project, lock), all));
  const files = [...new Set([...Object.keys(texts), ...present, ...local])].sort();
  const isPnpm = isFile(PNPM_SETTINGS) || isFile('.pnpmfile.cjs') || 'patchedDependencies' in objectOf(root.document.pnpm);
  const options = { ...JOB_OPTIONS, isTrimmed: all.some(({ isTrimmed }) => isTrimmed), fallback: isPnpm ? 'pnpm' : 'npm' } as const;
  return {
    language: 'node',
    files,
    texts,
    ...nodePackages({ paths: files, texts }, root.document, { ...options, isPlain: members.length > 0 }),
  };
}

function readSinglePackage(project: ProjectReader): Package {
  const original = readPackageJson(project, '.');
  const configs = extendedDevDependencies(project, original);
  const document = withoutFeitian(asDependencies(original, configs));
  document.scripts = Object.fromEntries(Object.entries(objectOf(original.scripts)).filter(([name]) => KEPT_SCRIPTS.includes(name)));
  return { directory: '.', document, versions: versionsIn(document, RUNTIME_LISTS), isTrimmed: configs.length > 0 || hasFeitian(original) };
}

function readWorkspacePackage(project: ProjectReader, directory: string): Package {
  const original = readPackageJson(project, directory);
  const document = withoutFeitian(original);
  if (ONLY_GIT_HOOKS.test(String(objectOf(original.scripts).prepare))) document.scripts = without(original.scripts, 'prepare');
  return { directory, document, versions: versionsIn(document, LISTS), isTrimmed: hasFeitian(original) };
}

const versionsIn = (document: Json, lists: readonly string[]): string[] =>
  lists.flatMap((list) => Object.values(objectOf(document[list]))).map(String);

const hasFeitian = (document: Json): boolean => LISTS.some((list) => FEITIAN in objectOf(document[list]));

/** The files that a package offers as commands. */
function scriptsOf(project: ProjectReader, { directory, document: { bin, directories } }: Package): string[] {
  const named = typeof bin === 'string' ? [bin] : bin ? Object.values(bin) : [objectOf(directories).bin];
  const paths = named.map((each) => (typeof each === 'string' ? tryOr(() => localPath(each, directory, ''), undefined) : undefined));
  return paths.flatMap((path) => filesAt(project, path));
}

/** Whether the install runs a script of the workspace, or lets pnpm copy a member. */
function usesSources(project: ProjectReader, packages: readonly Package[]): boolean {
  const isBuilt = ({ directory, document }: Package): boolean =>
    INSTALL_SCRIPTS.some((name) => name in objectOf(document.scripts)) || project.kindOf(pathIn(directory, 'binding.gyp')) !== undefined;
  return (
    packages.some(isBuilt) ||
    packages.some(({ document }) => wordsIn(document.dependenciesMeta).includes('injected')) ||
    String(readPnpmSettings(project).injectWorkspacePackages ?? npmSetting(project, 'inject-workspace-packages')) === 'true'
  );
}

/** Without a package that tsconfig.json extends, TypeScript would run with other settings than its author's. */
function extendedDevDependencies(project: ProjectReader, { devDependencies }: Json): string[] {
  const names = Object.keys(objectOf(devDependencies));
  const extended = names.length > 0 ? extendedPackages(project, 'tsconfig.json') : [];
  return names.filter((name) => extended.includes(name));
}

function asDependencies(document: Json, names: readonly string[]): Json {
  if (names.length === 0) return document;
  const moved = Object.fromEntries(names.map((name) => [name, objectOf(document.devDependencies)[name]]));
  const devDependencies = names.reduce(without, objectOf(document.devDependencies));
  return { ...document, dependencies: { ...moved, ...objectOf(document.dependencies) }, devDependencies };
}

function withoutFeitian(document: Json): Json {
  const lists = LISTS.filter((list) => list in document).map((list) => [list, without(document[list], FEITIAN)]);
  return { ...document, ...Object.fromEntries(lists) };
}

/** npm skips the entries that only Feitian needed, but it would follow a link to a checkout that the node does not have. */
function lockWithoutFeitian(lock: Json, own: readonly Package[]): Json {
  const packages = objectOf(lock.packages);
  const entry = `node_modules/${FEITIAN}`;
  if (!(entry in packages)) return lock;
  const rest = without(without(packages, entry), String(objectOf(packages[entry]).resolved));
  for (const path of own.map(({ directory }) => (directory === '.' ? '' : directory))) rest[path] &&= withoutFeitian(objectOf(rest[path]));
  return { ...lock, packages: rest };
}

const without = (object: unknown, key: string): Json =>
  Object.fromEntries(Object.entries(objectOf(object)).filter(([each]) => each !== key));
