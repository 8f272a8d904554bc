/** DuckDB describes queries and plans in JSON, but with numbers that JavaScript would change, such as long integers, and with `NaN`, which is no JSON. */

/** Texts are matched first, so that digits in them stay. */
const TEXTS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?(?:NaN|Infinity|\d[\d.eE+-]*)/g;

const isExact = (number: string): boolean => Number.isFinite(Number(number)) && String(Number(number)) === number;

const replaceInexact = (json: string, replace: (number: string) => string): string =>
  json.replace(TEXTS_AND_NUMBERS, (found) => (found[0] === '"' || isExact(found) ? found : replace(found)));

/** Such numbers become texts. */
export const parseExactly = (json: string): unknown => JSON.parse(replaceInexact(json, (number) => `"${number}"`));

/** Long numbers are rounded. Only `NaN` and infinity become texts. */
export const parseRounded = (json: string): unknown =>
  JSON.parse(/NaN|Infinity/.test(json) ? replaceInexact(json, (number) => (/\d/.test(number) ? number : `"${number}"`)) : json);

/** Changes a description, and keeps all of its numbers as they are written. The function sees inexact ones as `{ written: '…' }`. */
export function editExactly(json: string, edit: (description: unknown) => unknown): string {
  const edited = JSON.stringify(edit(JSON.parse(replaceInexact(json, (number) => `{"written":"${number}"}`))));
  // Quotes within texts have a backslash, so no text looks like this.
  return edited.replace(/\{"written":"([^"]*)"\}/g, '$1');
}
