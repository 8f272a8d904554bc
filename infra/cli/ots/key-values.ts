/** Turns command-line arguments into DynamoDB keys and key conditions. Names and values go into placeholders, never into an expression's text. */
import type { Item, Value } from '../../../services/ots/contract.ts';
import type { KeyAttribute, KeySchema } from '../../../services/ots/core/table.ts';
import { UsageError } from '../../terminal/action.ts';
import { formatKeys } from './description.ts';

const FORMS = {
  S: undefined,
  N: { pattern: /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i, name: 'a number' },
  B: { pattern: /^([a-z\d+/]{4})*([a-z\d+/]{2}==|[a-z\d+/]{3}=)?$/i, name: 'bytes in base64' },
};

export function keyValue({ name, type }: KeyAttribute, text: string): Value {
  const form = FORMS[type];
  if (form && !form.pattern.test(text)) throw new UsageError(`the key ${name} is ${form.name}, and ${JSON.stringify(text)} is not`);
  return { [type]: text };
}

/** Builds the full primary key of an item. */
export function keyOf({ partition, sort }: KeySchema, texts: readonly string[]): Item {
  const keys = [...partition, ...sort];
  if (texts.length !== keys.length) throw new UsageError(`give one value for each part of the key: ${formatKeys(keys)}`);
  return Object.fromEntries(keys.map((key, i) => [key.name, keyValue(key, texts[i]!)]));
}

/** A range of sort key values, with inclusive bounds. */
export interface Range {
  from?: string;
  to?: string;
  prefix?: string;
}

/** Builds a Query's key condition. `texts` match the partition key and any leading sort keys; the range applies to the next sort key. */
export function keyCondition({ partition, sort }: KeySchema, texts: readonly string[], { from, to, prefix }: Range): object {
  const keys = [...partition, ...sort];
  if (texts.length < partition.length || texts.length > keys.length)
    throw new UsageError(`give a value for ${formatKeys(partition)}${sort.length > 0 ? `, and perhaps for ${formatKeys(sort)}` : ''}`);
  if (prefix !== undefined && (from ?? to) !== undefined) throw new UsageError('give --prefix, or --from and --to, but not both');
  const [names, values]: [Record<string, string>, Record<string, Value>] = [{}, {}];
  const nameAt = (i: number): string => {
    if (i === keys.length) throw new UsageError('--from, --to and --prefix need a sort key for which no value is given');
    names[`#k${i}`] = keys[i]!.name;
    return `#k${i}`;
  };
  const valueAt = (i: number, text: string): string => {
    const placeholder = `:v${Object.keys(values).length}`;
    values[placeholder] = keyValue(keys[i]!, text);
    return placeholder;
  };
  const tests = texts.map((text, i) => `${nameAt(i)} = ${valueAt(i, text)}`);
  const next = texts.length;
  if (prefix !== undefined) tests.push(`begins_with(${nameAt(next)}, ${valueAt(next, prefix)})`);
  else if (from !== undefined && to !== undefined) tests.push(`${nameAt(next)} BETWEEN ${valueAt(next, from)} AND ${valueAt(next, to)}`);
  else if (from !== undefined) tests.push(`${nameAt(next)} >= ${valueAt(next, from)}`);
  else if (to !== undefined) tests.push(`${nameAt(next)} <= ${valueAt(next, to)}`);
  return { KeyConditionExpression: tests.join(' AND '), ExpressionAttributeNames: names, ExpressionAttributeValues: values };
}
