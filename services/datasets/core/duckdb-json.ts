/** Parses DuckDB's JSON for queries and plans, which has 64-bit integers that JavaScript would round, and `NaN`, which is not valid JSON. */

/** Strings are matched first, so that digits inside them are left alone. */
const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?(?:NaN|Infinity|\d[\d.eE+-]*)/g;

const isExact = (number: string): boolean => Number.isFinite(Number(number)) && String(Number(number)) === number;

const replaceInexact = (json: string, replace: (number: string) => string): string =>
  json.replace(STRINGS_AND_NUMBERS, (found) => (found[0] === '"' || isExact(found) ? found : replace(found)));

/** Parses the JSON, turning numbers that would lose precision into strings. */
export const parseExactly = (json: string): unknown => JSON.parse(replaceInexact(json, (number) => `"${number}"`));

/** Parses the JSON, rounding long numbers. Only `NaN` and infinity become strings. */
export const parseRounded = (json: string): unknown =>
  JSON.parse(/NaN|Infinity/.test(json) ? replaceInexact(json, (number) => (/\d/.test(number) ? number : `"${number}"`)) : json);

/** Edits the JSON while preserving every number literally. `edit` sees inexact numbers as `{ written: '…' }`. */
export function editExactly(json: string, edit: (parsed: unknown) => unknown): string {
  const edited = JSON.stringify(edit(JSON.parse(replaceInexact(json, (number) => `{"written":"${number}"}`))));
  // Quotes inside strings are escaped, so this pattern can't match within a string.
  return edited.replace(/\{"written":"([^"]*)"\}/g, '$1');
}
