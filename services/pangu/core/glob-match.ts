import { PanguError } from '../contract.ts';
import { piecesOf, readSet, unescaped } from './glob-set.ts';

/** Maximum number of names to which `{a,b}{c,d}…` may expand. */
export const ALTERNATIVES_MAX = 1_000;

/** A test for one character, or `*` for any number of characters. Tokens are built from "pieces": the pattern's characters, each with its escape. */
type Token = '*' | ((character: string) => boolean);

/**
 * Compiles a glob pattern of `*`, `?`, `[…]`, `{a,b}` and `\` into a test for names. Braces are expanded first, as in shells. Backtracking only
 * extends the last `*`, so the cost is at most the name's length times the pattern's; a regular expression could take exponential time. Errors:
 * EINVAL (an unclosed `[` or `{`, or braces with too many alternatives).
 */
export function globMatcher(pattern: string): (name: string) => boolean {
  const expanded = expandBraces(piecesOf(pattern));
  const literals = new Set(expanded.filter(isLiteral).map((pieces) => pieces.map(unescaped).join('')));
  const alternatives = expanded.filter((pieces) => !isLiteral(pieces)).map((pieces) => tokensOf(pieces, pattern));
  return (name) => {
    const characters = [...name];
    return literals.has(name) || alternatives.some((tokens) => matches(tokens, characters));
  };
}

/** Only `*`, `?`, `[…]`, `{a,b}` and `\` are special. */
export const isLiteral = (pieces: readonly string[]): boolean => !pieces.some((piece) => '*?[{'.includes(piece));

function matches(tokens: readonly Token[], characters: readonly string[]): boolean {
  let [at, token] = [0, 0];
  let star = -1;
  let starAt = 0;
  while (at < characters.length) {
    const wanted = tokens[token];
    if (wanted === '*') {
      star = token++;
      starAt = at;
    } else if (wanted?.(characters[at]!)) {
      at++;
      token++;
    } else if (star >= 0) {
      token = star + 1;
      at = ++starAt;
    } else return false;
  }
  return tokens.slice(token).every((left) => left === '*');
}

function tokensOf(pieces: readonly string[], pattern: string): Token[] {
  const tokens: Token[] = [];
  let braces = 0;
  for (let i = 0; i < pieces.length; i++) {
    const piece = pieces[i]!;
    if (piece === '*') tokens.push('*');
    else if (piece === '?') tokens.push(() => true);
    else if (piece === '[') {
      const set = readSet(pieces, i + 1) ?? throwUnclosed(pattern);
      tokens.push(set.isIn);
      i = set.end;
    } else {
      braces += Number(piece === '{') - Number(piece === '}');
      const character = unescaped(piece);
      tokens.push((other) => other === character);
    }
  }
  return braces > 0 ? throwUnclosed(pattern) : tokens;
}

function throwUnclosed(pattern: string): never {
  throw new PanguError(
    'EINVAL',
    `"${pattern}" has a { or [ that is not closed before the next /; to match the character itself, write \\{ or \\[`,
  );
}

/** `a{b,c{d,e}}` expands to `ab`, `acd` and `ace`. Braces without a comma or an end are literal characters. */
function expandBraces(pieces: readonly string[]): string[][] {
  let start = -1;
  let depth = 0;
  const commas: number[] = [];
  for (const [i, piece] of pieces.entries()) {
    if (piece === '{' && depth++ === 0) start = i;
    else if (piece === ',' && depth === 1) commas.push(i);
    else if (piece === '}' && depth > 0 && --depth === 0 && commas.length > 0) {
      const rests = expandBraces(pieces.slice(i + 1));
      const edges = [start, ...commas, i];
      const choices = edges.slice(1).flatMap((edge, n) => expandBraces(pieces.slice(edges[n]! + 1, edge)));
      if (choices.length * rests.length > ALTERNATIVES_MAX)
        throw new PanguError('EINVAL', `the braces of a pattern expand to more than ${ALTERNATIVES_MAX} names`);
      return choices.flatMap((choice) => rests.map((rest) => [...pieces.slice(0, start), ...choice, ...rest]));
    }
  }
  return [[...pieces]];
}
