/** Decides which files of a directory stay on the developer's machine: by `.gitignore`, by `.feitianignore`, and by what they are. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { type IgnoreRules, noRules, VIRTUAL_ENVIRONMENT_FILE, withIgnoreFile } from '../../../../services/ace/core/ignore-rules.ts';
import { decodeText } from '../../../../services/base/decode-text.ts';
import { tryOr } from '../../../../services/base/errors.ts';
import { insidePath } from '../../../../services/base/inside-path.ts';
import { classifyEntries } from '../../../cluster/own-entries.ts';

export const IGNORE_FILE = '.feitianignore';

/** `excluded`: by `.feitianignore`. `ignored`: by Git. `private`: it usually holds passwords. `generated`: tools write it, and the nodes don't need it. */
export type Reason = 'excluded' | 'ignored' | 'private' | 'generated';

const PRIVATE = /^(\.env(rc|\.(?!example$|sample$|template$).*)?|\.(netrc|pypirc|pgpass|ssh|aws|gnupg))$/;
const GENERATED = /^(\.(git|hg|svn|feitian|ace|DS_Store|tox|(mypy|pytest|ruff)_cache)|node_modules|__pycache__)$/;

export const isPrivate = (path: string): boolean => path.split('/').some((name) => PRIVATE.test(name));

/** A virtual environment, or the data and keys of a cluster, whatever they are called. */
function isGeneratedDirectory(directory: string): boolean {
  const names = tryOr(() => readdirSync(directory), [] as string[]);
  return names.includes(VIRTUAL_ENVIRONMENT_FILE) || classifyEntries(names).hasCluster;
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

  constructor(root: string) {
    this.#root = root;
    ({ prefix: this.#prefix, rules: this.#inherited } = rulesOfRepository(root));
  }

  /** Why a path below the root is left out, if it is. */
  reasonFor(path: string, isDirectory: boolean): Reason | undefined {
    const { git, own } = this.#rulesIn(path.slice(0, path.lastIndexOf('/') + 1));
    const tested = isDirectory ? `${path}/` : path;
    const name = path.slice(path.lastIndexOf('/') + 1);
    const { ignored, unignored } = own.test(tested);
    if (ignored || unignored) return ignored ? 'excluded' : undefined;
    if (git.test(this.#prefix + tested).ignored && !this.#isInWantedDirectory(own, path)) return 'ignored';
    if (GENERATED.test(name) || (isDirectory && isGeneratedDirectory(join(this.#root, path)))) return 'generated';
    return PRIVATE.test(name) ? 'private' : undefined;
  }

  /** Why the target of a link would be left out. @param target relative to the root, without links */
  reasonForTarget(target: string, isDirectory: boolean): Reason | undefined {
    if (insidePath(target) === undefined) return isPrivate(target) ? 'private' : undefined;
    const directories = [...target.matchAll(/\//g)].map(({ index }) => this.reasonFor(target.slice(0, index), true));
    return directories.find(Boolean) ?? this.reasonFor(target, isDirectory);
  }

  /** Whether `.feitianignore` names the path with `!`. */
  isWanted(path: string, isDirectory: boolean): boolean {
    const { own } = this.#rulesIn(path.slice(0, path.lastIndexOf('/') + 1));
    return own.test(isDirectory ? `${path}/` : path).unignored || this.#isInWantedDirectory(own, path);
  }

  /** `!dist/` in `.feitianignore` brings back all that is in it. */
  #isInWantedDirectory(own: IgnoreRules, path: string): boolean {
    return [...path.matchAll(/\//g)].some(({ index }) => own.test(path.slice(0, index + 1)).unignored);
  }

  /** @param directory with a slash at its end, or empty for the root */
  #rulesIn(directory: string): Rules {
    let rules = this.#rulesByDirectory.get(directory);
    if (rules) return rules;
    const { git, own } = directory === '' ? { git: this.#inherited, own: noRules() } : this.#rulesIn(directory.replace(/[^/]+\/$/, ''));
    const [gitText, ownText] = ['.gitignore', IGNORE_FILE].map((name) => readRules(join(this.#root, directory, name)));
    rules = {
      git: gitText === undefined ? git : withIgnoreFile(git, gitText, this.#prefix + directory),
      own: ownText === undefined ? own : withIgnoreFile(own, ownText, directory),
    };
    this.#rulesByDirectory.set(directory, rules);
    return rules;
  }
}

function globalIgnoreFile(repository: string): string {
  const configured = spawnSync('git', ['config', '--path', '--get', 'core.excludesFile'], {
    cwd: repository,
    encoding: 'utf8',
  }).stdout?.trim();
  return configured ? resolve(repository, configured) : join(process.env.XDG_CONFIG_HOME || `${process.env.HOME}/.config`, 'git/ignore');
}

/** The rules of the directories above `root` in its repository. They don't count if they ignore `root` itself. */
function rulesOfRepository(root: string): { prefix: string; rules: IgnoreRules } {
  const above: string[] = [];
  let top = root;
  for (; !existsSync(join(top, '.git')); above.unshift(top)) {
    if (top === dirname(top)) return { prefix: '', rules: noRules() };
    top = dirname(top);
  }
  const prefixOf = (directory: string): string => (directory === top ? '' : `${relative(top, directory)}/`);
  let rules = noRules();
  for (const file of [globalIgnoreFile(top), join(top, '.git/info/exclude')]) rules = withIgnoreFile(rules, readRules(file) ?? '');
  for (const directory of above) rules = withIgnoreFile(rules, readRules(join(directory, '.gitignore')) ?? '', prefixOf(directory));
  return root !== top && rules.ignores(prefixOf(root)) ? { prefix: '', rules: noRules() } : { prefix: prefixOf(root), rules };
}
