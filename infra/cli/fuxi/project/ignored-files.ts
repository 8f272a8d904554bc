/** Decides which files of a directory stay on the developer's machine: by `.feitianignore`, and unless Git tracks them, by `.gitignore` and by what they are. */
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { type IgnoreRules, noRules, VIRTUAL_ENVIRONMENT_FILE, withIgnoreFile } from '../../../../services/ace/core/ignore-rules.ts';
import { decodeText } from '../../../../services/base/decode-text.ts';
import { tryOr } from '../../../../services/base/errors.ts';
import { insidePath } from '../../../../services/base/inside-path.ts';
import { classifyEntries } from '../../../cluster/own-entries.ts';
import { askGit, repositoryOf, TrackedFiles } from './tracked-files.ts';

export const IGNORE_FILE = '.feitianignore';

/** `excluded`: by `.feitianignore`. `ignored`: by Git. `private`: it usually holds passwords. `generated`: tools write it, and the nodes don't need it. */
export type Reason = 'excluded' | 'ignored' | Kind;
type Kind = 'private' | 'generated';

const PRIVATE = /^(\.env(rc|\.(?!example$|sample$|template$).*)?|\.(netrc|pypirc|pgpass|ssh|aws|gnupg))$/;
const GENERATED = /^(\.(git|hg|svn|feitian|ace|snakemake|DS_Store|tox|(mypy|pytest|ruff)_cache)|node_modules|__pycache__)$/;

/** Git ignores the installed packages of a dbt project. Without them, each run would download them. */
const DBT_RULES = ['!/dbt_packages/', '/dbt_packages/*/integration_tests/', '/dbt_packages/*/.github/'].join('\n');

export const isPrivate = (path: string): boolean => path.split('/').some((name) => PRIVATE.test(name));

/** The directories above a relative path, the outermost first. */
export const directoriesOf = (path: string): string[] => [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index));

/** A virtual environment, or the data and keys of a cluster, whatever they are called. */
function isGeneratedDirectory(directory: string): boolean {
  const names = tryOr(() => readdirSync(directory), [] as string[]);
  return names.includes(VIRTUAL_ENVIRONMENT_FILE) || classifyEntries(names).hasCluster;
}

/** Sending a part of such a directory would keep the nodes from installing the rest. */
function isInstalledByNodes(directory: string): boolean {
  if (basename(directory) !== 'node_modules') return false;
  const manifest = tryOr(() => JSON.parse(readFileSync(join(directory, '../package.json'), 'utf8')), undefined);
  return Object.keys({ ...manifest?.dependencies, ...manifest?.devDependencies, ...manifest?.workspaces }).length > 0;
}

function readRules(file: string): string | undefined {
  const bytes = tryOr(() => readFileSync(file), undefined);
  // A comment in another encoding must not cancel the rules.
  return bytes && tryOr(() => decodeText(bytes), bytes.toString());
}

interface Rules {
  git: IgnoreRules;
  own: IgnoreRules;
}

export class IgnoredFiles {
  readonly #root: string;
  /** The path of `root` in its Git repository, with a slash at its end, or empty. */
  readonly #prefix: string;
  readonly #rulesByDirectory = new Map<string, Rules>();
  readonly #inherited: IgnoreRules;
  readonly #tracked: TrackedFiles;
  readonly #kinds = new Map<string, Kind | undefined>();

  constructor(root: string) {
    this.#root = root;
    this.#tracked = new TrackedFiles(root);
    ({ prefix: this.#prefix, rules: this.#inherited } = rulesOfRepository(root));
  }

  /** Why Git could not say whether it tracks a path that was left out. */
  get gitProblem(): string | undefined {
    return this.#tracked.problem;
  }

  /** Why a path below the root is left out, if it is. */
  reasonFor(path: string, isDirectory: boolean): Reason | undefined {
    const { git, own } = this.#rulesIn(path.slice(0, path.lastIndexOf('/') + 1));
    const tested = isDirectory ? `${path}/` : path;
    const { ignored, unignored } = own.test(tested);
    if (ignored || unignored) return ignored ? 'excluded' : undefined;
    const isIgnored = git.test(this.#prefix + tested).ignored && !this.#isInWantedDirectory(own, path);
    const reason = isIgnored ? 'ignored' : this.kindOf(path, isDirectory);
    if (!reason || !this.isTracked(path)) return reason;
    return isDirectory && [isGeneratedDirectory, isInstalledByNodes].some((is) => is(join(this.#root, path))) ? 'generated' : undefined;
  }

  /** Whether Git tracks the path, or something below it. */
  isTracked(path: string): boolean {
    return this.#tracked.has(join(realpathSync.native(join(this.#root, dirname(path))), basename(path)));
  }

  /** What makes a path the developer's own, whatever Git says. It inherits that from a directory, which may be sent for its tracked files. */
  kindOf(path: string, isDirectory: boolean): Kind | undefined {
    if (!this.#kinds.has(path)) this.#kinds.set(path, path === '.' ? undefined : this.#findKind(path, isDirectory));
    return this.#kinds.get(path);
  }

  #findKind(path: string, isDirectory: boolean): Kind | undefined {
    const { own } = this.#rulesIn(path.slice(0, path.lastIndexOf('/') + 1));
    if (own.test(isDirectory ? `${path}/` : path).unignored) return undefined;
    if (GENERATED.test(basename(path)) || (isDirectory && isGeneratedDirectory(join(this.#root, path)))) return 'generated';
    return PRIVATE.test(basename(path)) ? 'private' : this.kindOf(dirname(path), true);
  }

  /** Why the target of a link would be left out. @param target relative to the root, without links */
  reasonForTarget(target: string, isDirectory: boolean): Reason | undefined {
    if (insidePath(target) === undefined) return isPrivate(target) ? 'private' : undefined;
    const directories = directoriesOf(target).map((directory) => this.reasonFor(directory, true));
    return directories.find(Boolean) ?? this.reasonFor(target, isDirectory);
  }

  /** Whether `.feitianignore` names the path with `!`. */
  isWanted(path: string, isDirectory: boolean): boolean {
    const { own } = this.#rulesIn(path.slice(0, path.lastIndexOf('/') + 1));
    return own.test(isDirectory ? `${path}/` : path).unignored || this.#isInWantedDirectory(own, path);
  }

  /** `!dist/` in `.feitianignore` brings back all that is in it. */
  #isInWantedDirectory(own: IgnoreRules, path: string): boolean {
    return directoriesOf(path).some((directory) => own.test(`${directory}/`).unignored);
  }

  /** @param directory with a slash at its end, or empty for the root */
  #rulesIn(directory: string): Rules {
    let rules = this.#rulesByDirectory.get(directory);
    if (rules) return rules;
    const { git, own } = directory === '' ? { git: this.#inherited, own: noRules() } : this.#rulesIn(directory.replace(/[^/]+\/$/, ''));
    const [gitText, ownText] = ['.gitignore', IGNORE_FILE].map((name) => readRules(join(this.#root, directory, name)));
    const preset = existsSync(join(this.#root, directory, 'dbt_project.yml')) ? withIgnoreFile(own, DBT_RULES, directory) : own;
    rules = {
      git: gitText === undefined ? git : withIgnoreFile(git, gitText, this.#prefix + directory),
      own: ownText === undefined ? preset : withIgnoreFile(preset, ownText, directory),
    };
    this.#rulesByDirectory.set(directory, rules);
    return rules;
  }
}

function globalIgnoreFile(repository: string): string {
  const configured = askGit(repository, 'config', '--path', '--get', 'core.excludesFile').answer.trim();
  return configured ? resolve(repository, configured) : join(process.env.XDG_CONFIG_HOME || `${process.env.HOME}/.config`, 'git/ignore');
}

/** The rules of the directories above `root` in its repository. They don't count if they ignore `root` itself. */
function rulesOfRepository(root: string): { prefix: string; rules: IgnoreRules } {
  const top = repositoryOf(root);
  if (top === undefined) return { prefix: '', rules: noRules() };
  const above = top === root ? [] : ['', ...directoriesOf(relative(top, root))].map((directory) => join(top, directory));
  // In a worktree or a submodule, `.git` is a file.
  const excludeFile = resolve(top, askGit(top, 'rev-parse', '--git-path', 'info/exclude').answer.trim() || '.git/info/exclude');
  const prefixOf = (directory: string): string => (directory === top ? '' : `${relative(top, directory)}/`);
  let rules = noRules();
  for (const file of [globalIgnoreFile(top), excludeFile]) rules = withIgnoreFile(rules, readRules(file) ?? '');
  for (const directory of above) rules = withIgnoreFile(rules, readRules(join(directory, '.gitignore')) ?? '', prefixOf(directory));
  return root !== top && rules.ignores(prefixOf(root)) ? { prefix: '', rules: noRules() } : { prefix: prefixOf(root), rules };
}
