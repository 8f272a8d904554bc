/** Finds the patterns and directory names in the text of a program through which it could read files that it does not name one by one. */

/** A word that keeps `{…}` and `[…]`, since these can be placeholders or parts of a pattern. */
const WORD = /(?:[^\s;:,|&(){}[\]<>"'`=#]|\{[^\s{}'"]*\}|\[[^\s[\]'"]*\])+/g;
const QUOTED = /(["'`])([^"'`\n]{1,255})\1/g;
/** `${name}`, `{name}`, `$NAME` and `%s`. Braces with a comma are alternatives of a pattern. */
const PLACEHOLDER = /\$?\{[^{},]*\}|\$\w+|%\d*[sd]/g;
const CREATES_DIRECTORY = /mkdir|makedirs/i;
const LISTS_OWN_DIRECTORY = /\b(listdir|scandir|walk|readdir(Sync)?|glob)\(\s*(["'`](\.\/?|\*)["'`]|__dirname)?\s*[,)]/;

export const hasWildcard = (name: string): boolean => /[*?[{]/.test(name);

/**
 * @param isShell any word can be a path. In other languages, a word without quotes or a slash is a variable.
 * @returns relative patterns, and names that could be directories
 */
export function mentionedPatterns(text: string, isShell: boolean): string[] {
  const lines = text.split('\n');
  const created = new Set(lines.filter((line) => CREATES_DIRECTORY.test(line)).flatMap((line) => patternsOf(line, isShell)));
  return [...new Set(lines.flatMap((line) => patternsOf(line, isShell)))].filter((pattern) => !created.has(pattern));
}

export const listsOwnDirectory = (text: string): boolean => LISTS_OWN_DIRECTORY.test(text);

function patternsOf(line: string, isShell: boolean): string[] {
  const quoted = [...line.matchAll(QUOTED)].map((match) => match[2]!);
  const words = (line.match(WORD) ?? []).filter((word) => word.length < 256 && (isShell || /[/*]/.test(word)));
  return [...quoted, ...words].flatMap((word) => patternOf(word) ?? []);
}

function patternOf(word: string): string | undefined {
  // A placeholder before the first slash stands for the directory of the program.
  const marked = word.replace(PLACEHOLDER, '\0').replace(/^\0?\//, '');
  // `{name}.json` would match every JSON file.
  if (marked.startsWith('\0')) return undefined;
  const pattern = marked.replace(/\0+/g, '*').replace(/\/+$/, '');
  // `*args` and `a*b` are code.
  return /\w/.test(pattern) && (!hasWildcard(pattern) || /[./_-]/.test(pattern)) ? pattern : undefined;
}
