/** A pattern names tables or columns, as in `public.*` or `users.password_hash`. A `*` outside double quotes stands for any text. */

const PART = /"((?:[^"\0]|"")+)"|([^."\0]+)/g;

/** A part's literal pieces, between which it has a `*`. */
type Part = string[];

function parsePattern(pattern: string): Part[] | undefined {
  const found = [...pattern.matchAll(PART)];
  if (found.length === 0 || found.map(([text]) => text).join('.') !== pattern) return undefined;
  return found.map(([, inQuotes, plain]) => (plain === undefined ? [inQuotes!.replaceAll('""', '"')] : plain.split('*')));
}

export function patternProblem(pattern: string, partsMax: number, examples: string): string | undefined {
  const parts = parsePattern(pattern);
  return parts && parts.length <= partsMax ? undefined : `must be like ${examples}; a name with a dot needs double quotes`;
}

export function columnPatternProblem(pattern: string): string | undefined {
  const examples = 'lines.rate, public.lines.rate or "*.rate"';
  return (
    patternProblem(pattern, 3, examples) ?? (partCount(pattern) > 1 ? undefined : `must name a column with its table, like ${examples}`)
  );
}

export const partCount = (pattern: string): number => parsePattern(pattern)!.length;

/** The pattern that names just this path. */
export const patternOf = (path: readonly string[]): string =>
  path.map((name) => (/[."*]/.test(name) ? `"${name.replaceAll('"', '""')}"` : name)).join('.');

export const hasWildcard = (pattern: string): boolean => parsePattern(pattern)!.some((part) => part.length > 1);

export const endsWithWildcard = (pattern: string): boolean => parsePattern(pattern)!.at(-1)!.length > 1;

function matchesPart([first, ...others]: Part, name: string): boolean {
  const last = others.pop();
  if (last === undefined || !name.startsWith(first!)) return name === first && last === undefined;
  let at = first!.length;
  for (const piece of others) {
    const found = name.indexOf(piece, at);
    if (found < 0) return false;
    at = found + piece.length;
  }
  return name.slice(at).endsWith(last);
}

/** The items whose path ends as the pattern says. Case is ignored only if nothing matches exactly. */
export function matching<Item>(pattern: string, items: readonly Item[], pathOf: (item: Item) => string[]): Item[] {
  const matchesIn = (spell: (text: string) => string): Item[] => {
    const parts = parsePattern(spell(pattern))!;
    return items.filter((item) => {
      const path = pathOf(item).slice(-parts.length);
      return path.length === parts.length && parts.every((part, i) => matchesPart(part, spell(path[i]!)));
    });
  };
  const exact = matchesIn((text) => text);
  return exact.length > 0 ? exact : matchesIn((text) => text.toLowerCase());
}
