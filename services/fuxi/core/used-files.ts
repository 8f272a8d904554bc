/**
 * The tasks of a job share one set of program files. This decides which of them a task can depend on, so that an edit of one script does not rerun the
 * others. It compares words with file names, and errs towards more files: a script is left out only if another task names it, and this one does not.
 * Other files always count, because a program can get their names from its variables or its input.
 */
import type { Program } from '../contract.ts';

/** The texts of the files, by relative path. A file that is not source code, or is too large to scan, has none. */
export type ProgramTexts = ReadonlyMap<string, string | undefined>;

export const SOURCE_FILE = /\.(py|sh|bash|[cm]?[jt]s|rb|p[lm]|awk|php|lua|R)$/;
/** Scripts that interpreters and tools load implicitly. */
const IMPLICIT_SCRIPT = /(^|\/)(\.[^/]*|(__init__|sitecustomize|conftest)\.py|[^/]*\.config\.\w+)$/;
/** A program with one of these can open files that it does not name. */
const DYNAMIC =
  /importlib|__import__|pkgutil|runpy|subprocess|child_process|os\.(system|popen)|pickle|joblib|getattr\(\s*sys|\b(exec|eval|i?r?glob|listdir|scandir|iterdir|walk|readdir|opendir)(Sync)?\(|["']-m["']|\b(import|require)\(\s*(?!["'][^"']*["']\s*\))/;
const SHELL_DYNAMIC = /[*?$`]|\b(find|ls|make|npm|npx)\b/;
const IMPORTS = /\b(?:import|from|require)\b(?:\s*\([^)]*\)|(?:\\\n|[^\n])*)/g;
const HAS_IMPORTS = /\.(py|[cm]?[jt]s)$/;

/** @param programs the programs of all tasks that share the files. @returns the paths that `program` can read */
export function usedFiles(program: Program, programs: readonly Program[], texts: ProgramTexts): string[] {
  const paths = [...texts.keys()];
  if ('operator' in program) return [];
  if ('sql' in program) return paths.filter((path) => !SOURCE_FILE.test(path) && queryMayRead(program.sql, path));
  const own = reachableFiles(program, texts);
  if (own.size === 0 || isDynamic(program, own, texts)) return paths;
  const others = new Set(programs.flatMap((other) => [...reachableFiles(other, texts)]));
  return paths.filter((path) => own.has(path) || !others.has(path) || !SOURCE_FILE.test(path) || IMPLICIT_SCRIPT.test(path));
}

/** The scripts that a `run` names itself, such as `map.py` or `./count`. */
export const entryScripts = (program: Program): string[] =>
  ('command' in program ? entryOf(program).split(/[\s"';|&()<>=]+/) : [entryOf(program)])
    .filter((word, i) => SOURCE_FILE.test(word) || (i === 0 && word.startsWith('./')))
    .map((word) => word.replace(/^\.\//, ''));

/** Whether a query has the file's name, or a pattern. Paths in the cluster are absolute, so they do not count. */
const queryMayRead = (sql: string, path: string): boolean =>
  sql.includes(baseName(path)) || /['"](?!\/|\w+:\/\/)[^'"\s]*[*?[][^'"\s]*['"]/.test(sql);

function entryOf(program: Program): string {
  if ('command' in program) return program.command.join(' ');
  return ('function' in program ? program.function : 'module' in program ? program.module : '').replace(/#[^#]*$/, '');
}

function reachableFiles(program: Program, texts: ProgramTexts): Set<string> {
  const paths = [...texts.keys()];
  const entry = entryOf(program);
  // `python -m clean` names a file without its extension.
  const words = 'command' in program ? program.command.filter((word) => !paths.includes(word)).join(' ') : '';
  const found = new Set(paths.filter((path) => entry.includes(path)).concat(paths.filter(namedBy(words, words))));
  // The set grows during the iteration.
  for (const path of found) {
    const text = texts.get(path) ?? '';
    const imports = HAS_IMPORTS.test(path) ? (text.match(IMPORTS) ?? []).join('\n') : text;
    for (const named of paths.filter(namedBy(text, imports))) found.add(named);
  }
  return found;
}

/** A text names a file by its name, its directory, or an extension that it appends. `imports` can also name it without its extension. */
function namedBy(text: string, imports: string): (path: string) => boolean {
  const wordsOf = (some: string): Set<string> => new Set(some.split(/[^\p{L}\p{N}_-]+/u));
  const [words, imported] = [wordsOf(text), wordsOf(imports)];
  const extensions = [...text.matchAll(/["'`}*]\.\w+(?=["'`])|%[sd]\.\w+/g)].map(([extension]) => extension.slice(extension.indexOf('.')));
  return (path) =>
    text.includes(baseName(path)) ||
    imported.has(baseName(path).split('.')[0]!) ||
    directoriesOf(path).some((directory) => words.has(directory)) ||
    extensions.some((extension) => path.endsWith(extension));
}

function isDynamic(program: Program, own: ReadonlySet<string>, texts: ProgramTexts): boolean {
  if ('command' in program && (SHELL_DYNAMIC.test(entryOf(program)) || DYNAMIC.test(entryOf(program)))) return true;
  return [...own].some((path) => {
    const text = texts.get(path);
    return text === undefined ? SOURCE_FILE.test(path) : !HAS_IMPORTS.test(path) || DYNAMIC.test(text);
  });
}

const baseName = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
const directoriesOf = (path: string): string[] => path.split('/').slice(0, -1);
