/** The placeholders for names (`#n`) and values (`:v`) that the expressions of one DynamoDB request share. Each must be used. */
import type { Value } from '../../contract.ts';
import { EarlyValidationError, invalid, isInvalid } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { asObject, asText } from '../json.ts';
import { type ErrorWording, parseValue } from '../parse-value.ts';

const [NAMES, VALUES] = ['ExpressionAttributeNames', 'ExpressionAttributeValues'];

export class Placeholders {
  readonly #names: ReadonlyMap<string, string>;
  readonly #values: ReadonlyMap<string, Value>;
  readonly #used = new Set<string>();

  constructor(fields: Fields, wording: ErrorWording) {
    this.#names = readMap(fields, NAMES, /^#\w+$/, parseName);
    this.#values = readMap(fields, VALUES, /^:\w+$/, (json, key) => parsePlaceholder(json, key, wording));
  }

  name(placeholder: string): string | undefined {
    this.#used.add(placeholder);
    return this.#names.get(placeholder);
  }

  value(placeholder: string): Value | undefined {
    this.#used.add(placeholder);
    return this.#values.get(placeholder);
  }

  checkAllUsed(): void {
    for (const [field, map] of [
      [NAMES, this.#names],
      [VALUES, this.#values],
    ] as const) {
      const unused = [...map.keys()].filter((key) => !this.#used.has(key)).sort();
      if (unused.length > 0) throw invalid(`Value provided in ${field} unused in expressions: keys: {${unused.join(', ')}}`);
    }
  }
}

/** Rejects requests that mix expressions with the `legacy` parameters that they replace, and placeholders without an expression. */
export function checkNoMixedParameters(fields: Fields, legacy: readonly string[], expressions: readonly string[], errorSuffix = ''): void {
  const [old, current] = [legacy, expressions].map((names) => names.filter((name) => fields.has(name)).join(', '));
  if (old && current)
    throw invalid(
      `Can not use both expression and non-expression parameters in the same request: Non-expression parameters: {${old}} Expression parameters: {${current}}`,
    );
  if (!current && fields.has(NAMES)) throw invalid(`${NAMES} can only be specified when using expressions`);
  if (!current && fields.has(VALUES)) throw invalid(`${VALUES} can only be specified when using expressions${errorSuffix}`);
}

function readMap<T>(fields: Fields, field: string, pattern: RegExp, parse: (json: unknown, key: string) => T): Map<string, T> {
  if (!fields.has(field)) return new Map();
  const entries = Object.entries(asObject(fields.raw(field)));
  if (entries.length === 0) throw invalid(`${field} must not be empty`);
  const [wrong] = entries.find(([key]) => !pattern.test(key)) ?? [];
  if (wrong !== undefined) throw new EarlyValidationError(`${field} contains invalid key: Syntax error; key: "${wrong}"`);
  return new Map(entries.map(([key, json]) => [key, parse(json, key)]));
}

function parseName(json: unknown, key: string): string {
  if (json === '') throw invalid(`${NAMES} contains invalid value: Empty attribute name for key ${key}`);
  return asText(json);
}

function parsePlaceholder(json: unknown, key: string, wording: ErrorWording): Value {
  try {
    return parseValue(json, wording);
  } catch (error) {
    // In a single-item call (`wording` is `single`), DynamoDB names the placeholder only in the error for an empty set.
    if (!isInvalid(error) || (wording === 'single' && !('isEmptySet' in error))) throw error;
    throw invalid(`${VALUES} contains invalid value: ${error.reason} for key ${key}`);
  }
}
