import { isInRange, parseIpRange } from './ip-range.ts';
import { matchesWildcards } from './wildcards.ts';

/** A condition of a bucket policy, such as `{ "StringLike": { "s3:prefix": ["docs/*"] } }`. */
export interface Condition {
  readonly operator: string;
  readonly ifExists: boolean;
  /** In lowercase. */
  readonly key: string;
  readonly values: readonly string[];
}

/** Looks up a condition key, such as `aws:sourceip`, for the current request; undefined if the request has no value for it. */
export type ConditionValues = (key: string) => string | undefined;

type Compare = (wanted: string, actual: string) => boolean;

const numericCompare =
  (test: (actual: number, wanted: number) => boolean, parse: (text: string) => number): Compare =>
  (wanted, actual) =>
    test(parse(actual), parse(wanted));

const parseNumber = (text: string): number => (text.trim() === '' ? Number.NaN : Number(text));
/** Parses Unix seconds or an ISO 8601 date to milliseconds. */
const parseDate = (text: string): number => (/^\d+(\.\d+)?$/.test(text) ? Number(text) * 1000 : Date.parse(text));

const ORDER: readonly (readonly [name: string, test: (actual: number, wanted: number) => boolean])[] = [
  ['Equals', (actual, wanted) => actual === wanted],
  ['LessThan', (actual, wanted) => actual < wanted],
  ['LessThanEquals', (actual, wanted) => actual <= wanted],
  ['GreaterThan', (actual, wanted) => actual > wanted],
  ['GreaterThanEquals', (actual, wanted) => actual >= wanted],
];

const isSame: Compare = (wanted, actual) => wanted === actual;
const isSameInAnyCase: Compare = (wanted, actual) => wanted.toLowerCase() === actual.toLowerCase();

const COMPARISONS: ReadonlyMap<string, Compare> = new Map<string, Compare>([
  ['StringEquals', isSame],
  ['StringEqualsIgnoreCase', isSameInAnyCase],
  ['StringLike', matchesWildcards],
  ['ArnEquals', matchesWildcards],
  ['ArnLike', matchesWildcards],
  ['BinaryEquals', isSame],
  ['Bool', isSameInAnyCase],
  ...ORDER.map(([name, test]): [string, Compare] => [`Numeric${name}`, numericCompare(test, parseNumber)]),
  ...ORDER.map(([name, test]): [string, Compare] => [`Date${name}`, numericCompare(test, parseDate)]),
  ['IpAddress', isAddressIn],
]);

const OPPOSITES: ReadonlyMap<string, string> = new Map([
  ['StringNotEquals', 'StringEquals'],
  ['StringNotEqualsIgnoreCase', 'StringEqualsIgnoreCase'],
  ['StringNotLike', 'StringLike'],
  ['ArnNotEquals', 'ArnEquals'],
  ['ArnNotLike', 'ArnLike'],
  ['NumericNotEquals', 'NumericEquals'],
  ['DateNotEquals', 'DateEquals'],
  ['NotIpAddress', 'IpAddress'],
]);

export const isOperator = (name: string): boolean => name === 'Null' || COMPARISONS.has(name) || OPPOSITES.has(name);

function isAddressIn(wanted: string, actual: string): boolean {
  const range = parseIpRange(wanted);
  const address = parseIpRange(actual);
  return range !== undefined && address !== undefined && isInRange(range, address);
}

/** Evaluates a condition. The request's value for the key must match one of `values`, or none of them if the operator is negated. */
export function conditionHolds({ operator, ifExists, key, values }: Condition, lookUp: ConditionValues): boolean {
  const actual = lookUp(key);
  if (operator === 'Null') return values.some((value) => value.toLowerCase() === String(actual === undefined));
  const opposite = OPPOSITES.get(operator);
  if (actual === undefined) return ifExists || opposite !== undefined;
  const compare = COMPARISONS.get(opposite ?? operator)!;
  return values.some((value) => compare(value, actual)) === (opposite === undefined);
}
