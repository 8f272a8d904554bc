/**
 * JavaScript has one type of number, so parsing turns `1.0` into `1`, `3.10` into `3.1`, and rounds a number of 20 digits. A `NumberLiteral` keeps the
 * text of such a number. It is plain JSON, so it passes unchanged through payloads, plans, messages and hashes.
 */
export type NumberLiteral = { $number: string };

/** The numbers of YAML 1.2, which include those of JSON. */
const NUMBER = String.raw`0x[\da-fA-F]+|0o[0-7]+|[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?`;
const ONLY_NUMBER = new RegExp(`^(?:${NUMBER})$`);
const STRING_OR_NUMBER = String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"?|${NUMBER}`;
const INTEGER = /^(0[xo].+|[-+]?\d+)$/;

const isNumber = (text: unknown): boolean => typeof text === 'string' && ONLY_NUMBER.test(text) && Number.isFinite(Number(text));

export const isLiteral = (value: unknown): value is NumberLiteral =>
  isNumber((value as NumberLiteral | null)?.$number) && Object.keys(value as object).length === 1;

export const hasLiteral = (value: unknown): boolean =>
  isLiteral(value) || (typeof value === 'object' && Object.values(value ?? {}).some(hasLiteral));

/** Whether JavaScript prints this number differently. */
export const printsDifferently = (text: string): boolean => isNumber(text) && String(Number(text)) !== text;

/** Also true for a large integer that only prints the same, such as 12345678901234567000. */
export const needsLiteral = (text: string): boolean =>
  printsDifferently(text) || (isNumber(text) && INTEGER.test(text) && !Number.isSafeInteger(Number(text)));

/** Parses JSON that may have YAML's numbers. Those that `keeps` selects become literals. Errors: SyntaxError. */
export const parseWithLiterals = (json: string, keeps = needsLiteral): unknown =>
  JSON.parse(json.replace(new RegExp(STRING_OR_NUMBER, 'g'), (token) => (keeps(token) ? `{"$number":"${token}"}` : token)));

/** The inverse of `parseWithLiterals`. With `jsonNumber` as the format, the text is valid JSON. */
export function stringifyWithLiterals(value: unknown, format = (literal: NumberLiteral): string => literal.$number): string {
  if (isLiteral(value)) return format(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((item) => stringifyWithLiterals(item, format)).join(',')}]`;
  const fields = Object.entries(value).map(([key, field]) => `${JSON.stringify(key)}:${stringifyWithLiterals(field, format)}`);
  return `{${fields.join(',')}}`;
}

/** The same number in the syntax of JSON, which SQL reads too: `7` for `007`, and `0.50` for `.50`. */
export function jsonNumber({ $number: text }: NumberLiteral): string {
  if (INTEGER.test(text)) return String(BigInt(text));
  const [, sign, whole, rest] = /^\+?(-?)0*(\d*)(.*)$/.exec(text)!;
  return `${sign}${whole || '0'}${rest!.replace(/\.(?!\d)/, '.0')}`;
}
