/** Parses the bracket expressions ("sets") of glob patterns, such as `[a-z]` and `[![:digit:]]`. */
import { PanguError } from '../contract.ts';

/** The character classes `[:name:]` of POSIX (IEEE 1003.1, 9.3.5), extended to all of Unicode. */
const CLASSES: Readonly<Record<string, RegExp>> = {
  alnum: /[\p{L}\p{Nd}]/u,
  alpha: /\p{L}/u,
  blank: /[ \t]/u,
  cntrl: /\p{Cc}/u,
  digit: /[0-9]/u,
  graph: /[^\p{Z}\p{C}]/u,
  lower: /\p{Ll}/u,
  print: /[^\p{Zl}\p{Zp}\p{C}]/u,
  punct: /[\p{P}\p{S}]/u,
  space: /\s/u,
  upper: /\p{Lu}/u,
  xdigit: /[0-9A-Fa-f]/u,
};

/** Splits a glob pattern into characters; a `\` and the next character are one piece. */
export function piecesOf(pattern: string): string[] {
  return pattern.match(/\\.|./gsu) ?? [];
}

export function unescaped(piece: string): string {
  return piece.length > 1 && piece.startsWith('\\') ? piece.slice(1) : piece;
}

export interface GlobSet {
  isIn(character: string): boolean;
  /** Index of the closing `]` among the pattern's pieces. */
  end: number;
}

/**
 * Parses a bracket expression such as `[a-z0]`, from `start`, the index after `[`. A leading `!` or `^` negates it, and a leading `]` is literal.
 * Returns undefined if it is not closed. Errors: EINVAL (an unknown `[:…:]` class; `[=…=]` and `[.….]`, which depend on the locale).
 */
export function readSet(pieces: readonly string[], start: number): GlobSet | undefined {
  const isNegated = pieces[start] === '!' || pieces[start] === '^';
  const first = isNegated ? start + 1 : start;
  const members: ((character: string) => boolean)[] = [];
  for (let at = first; at < pieces.length; at++) {
    if (pieces[at] === ']' && at > first)
      return { isIn: (character) => members.some((isMember) => isMember(character)) !== isNegated, end: at };
    if (pieces[at] === '[' && /^[:=.]$/.test(pieces[at + 1] ?? '')) {
      const name = /^\[:([a-z]+):\]/.exec(pieces.slice(at, at + 12).join(''))?.[1] ?? '';
      const characters = CLASSES[name];
      if (!characters)
        throw new PanguError('EINVAL', `unknown class in a pattern; the classes are [:${Object.keys(CLASSES).join(':], [:')}:]`);
      members.push((character) => characters.test(character));
      at += name.length + 3;
      continue;
    }
    const from = codeOf(pieces[at]!);
    const isRange = pieces[at + 1] === '-' && pieces[at + 2] !== undefined && pieces[at + 2] !== ']';
    if (isRange) at += 2;
    const to = codeOf(pieces[at]!);
    members.push((character) => from <= codeOf(character) && codeOf(character) <= to);
  }
  return undefined;
}

const codeOf = (piece: string): number => unescaped(piece).codePointAt(0)!;
