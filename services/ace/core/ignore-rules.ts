/** Decides which files of an app are not uploaded: those that its `.gitignore` files match, plus a fixed list. */
import ignore, { type Ignore } from 'ignore';

/** The combined rules of the `.gitignore` files of a directory and its ancestors. */
export type IgnoreRules = Ignore;

export const noRules = (): IgnoreRules => ignore({ ignorecase: false });

/** Adds the rules of a `.gitignore` to those of its ancestors. `directory`: its directory with a trailing slash, or empty for the root. */
export function withIgnoreFile(inherited: IgnoreRules, text: string, directory = ''): IgnoreRules {
  const lines = text.split(/\r?\n/);
  return noRules()
    .add(inherited)
    .add(directory === '' ? lines : lines.map((line) => relativeToRoot(line, directory)));
}

/** `path` is relative to the app's root. */
export function isIgnored(rules: IgnoreRules, path: string, isDirectory: boolean): boolean {
  return rules.ignores(isDirectory ? `${path}/` : path);
}

/** Rewrites a pattern of a nested `.gitignore` relative to the root. A pattern with a slash before its end is anchored to its directory. */
function relativeToRoot(line: string, directory: string): string {
  if (line.trim() === '' || line.startsWith('#')) return '';
  const [, not, pattern] = /^(!?)(.*)$/s.exec(line)!;
  const isAnchored = /\/(?=.*\S)/.test(pattern!);
  return `${not}/${directory.replaceAll(/[\\*?[\]]/g, '\\$&')}${isAnchored ? '' : '**/'}${pattern!.replace(/^\//, '')}`;
}

/** Git history, cluster data, secrets, and files that the build installs itself. */
const NEVER_SENT = /^(?:\.git|\.feitian|\.ace|node_modules|__pycache__|\.env(?:rc|\..*)?)$/;

export const isNeverSent = (name: string): boolean => NEVER_SENT.test(name);

/** Identifies a Python virtual environment, whatever its directory is called. */
export const VIRTUAL_ENVIRONMENT_FILE = 'pyvenv.cfg';
