/** Translates DynamoDB's legacy parameters, such as `Expected` and `AttributeUpdates`, into the conditions and actions of expressions. */
import type { Value } from '../../contract.ts';
import { EarlyValidationError, invalid, invalidParameter } from '../errors.ts';
import type { Fields } from '../fields.ts';
import { asText } from '../json.ts';
import { parseValue } from '../parse-value.ts';
import { compare, isSetType, typeOf, type ValueType } from '../value.ts';
import type { Condition, Operator } from './condition.ts';
import type { Path } from './path.ts';
import type { Action } from './update.ts';

const ORDERED_TYPES: readonly ValueType[] = ['S', 'N', 'B'];
const SCALAR_TYPES: readonly ValueType[] = [...ORDERED_TYPES, 'BOOL', 'NULL'];

/** For each legacy operator: its equivalent, how many values it takes, and their allowed types. */
const OPERATORS = new Map<string, readonly [Operator, number | 'several', (readonly ValueType[])?]>([
  ['EQ', ['=', 1]],
  ['NE', ['<>', 1]],
  ['LT', ['<', 1, ORDERED_TYPES]],
  ['LE', ['<=', 1, ORDERED_TYPES]],
  ['GT', ['>', 1, ORDERED_TYPES]],
  ['GE', ['>=', 1, ORDERED_TYPES]],
  ['BETWEEN', ['BETWEEN', 2, ORDERED_TYPES]],
  ['IN', ['IN', 'several', ORDERED_TYPES]],
  ['NULL', ['attribute_not_exists', 0]],
  ['NOT_NULL', ['attribute_exists', 0]],
  ['BEGINS_WITH', ['begins_with', 1, ['S', 'B']]],
  ['CONTAINS', ['contains', 1, SCALAR_TYPES]],
  ['NOT_CONTAINS', ['contains', 1, SCALAR_TYPES]],
]);

/** Translates `Expected`, `QueryFilter` or `ScanFilter`, with `ConditionalOperator`. */
export function legacyCondition(fields: Fields, field: string): Condition | undefined {
  const [count, operator] = [fields.entries(field)?.length ?? 0, fields.text('ConditionalOperator')];
  if (operator !== undefined) {
    if (count === 0) throw invalid('ConditionalOperator cannot be used without Filter or Expected');
    if (count === 1) throw invalid('ConditionalOperator can only be used when Filter or Expected has two or more elements');
    if (operator !== 'AND' && operator !== 'OR')
      throw invalid('Failed to satisfy constraint: Member must satisfy enum value set: [ALL, OR]');
  }
  return count === 0 ? undefined : { kind: operator ?? 'AND', parts: legacyTests(fields, field) };
}

export function legacyTests(fields: Fields, field: string): Condition[] {
  return (fields.entries(field) ?? []).map(([name, each]) => {
    if (field === 'Expected') return expectation(name, each);
    each.require('ComparisonOperator').throwIfInvalid();
    return comparison(name, each.text('ComparisonOperator')!, valuesOf(each) ?? []);
  });
}

const valuesOf = (fields: Fields): Value[] | undefined => fields.list('AttributeValueList')?.map((each) => parseValue(each));
const valueIn = (fields: Fields): Value | undefined => (fields.has('Value') ? parseValue(fields.raw('Value')) : undefined);

function pathOf(name: string): Path {
  if (name === '') throw invalid('Empty attribute name');
  return [name];
}

function expectation(name: string, fields: Fields): Condition {
  const [exists, operator, value, list] = [fields.boolean('Exists'), fields.text('ComparisonOperator'), valueIn(fields), valuesOf(fields)];
  const refuse = (problem: string): never => {
    throw invalidParameter(`${problem} for Attribute: ${name}`);
  };
  if (exists !== undefined && operator !== undefined) refuse('Exists and ComparisonOperator cannot be used together');
  if (value && list) refuse('Value and AttributeValueList cannot be used together');
  if (operator !== undefined) {
    if (!value && !list && OPERATORS.get(operator)?.[1])
      refuse(`Value or AttributeValueList must be used with ComparisonOperator: ${operator}`);
    return comparison(name, operator, list ?? (value ? [value] : []));
  }
  if (list) refuse('AttributeValueList can only be used with a ComparisonOperator');
  if (exists === false) return value ? refuse('Value cannot be used when Exists is false') : comparison(name, 'NULL', []);
  return value ? comparison(name, 'EQ', [value]) : refuse(`Value must be provided when Exists is ${exists ?? null}`);
}

function comparison(name: string, legacyOperator: string, values: readonly Value[]): Condition {
  const [operator, count, types] = OPERATORS.get(legacyOperator) ?? [];
  if (!operator) throw invalidParameter('Invalid comparison operator');
  if (count === 'several' ? values.length === 0 : values.length !== count)
    throw invalidParameter(`Invalid number of argument(s) for the ${legacyOperator} ComparisonOperator`);
  const wrong = types && values.find((value) => !types.includes(typeOf(value)));
  if (wrong) throw invalidParameter(`ComparisonOperator ${legacyOperator} is not valid for ${typeOf(wrong)} AttributeValue type`);
  if (new Set(values.map(typeOf)).size > 1) throw invalidParameter('AttributeValues inside AttributeValueList must be of same type');
  if (operator === 'BETWEEN' && compare(values[0], values[1]) > 0)
    throw invalid('The BETWEEN condition was provided a range where the lower bound is greater than the upper bound');
  const operands = [{ kind: 'path', path: pathOf(name) } as const, ...values.map((value) => ({ kind: 'value', value }) as const)];
  const test: Condition = { kind: 'test', operator, operands };
  return legacyOperator === 'NOT_CONTAINS' ? { kind: 'NOT', parts: [test] } : test;
}

/** Translates `AttributeUpdates`. */
export function legacyActions(fields: Fields): Action[] {
  const refuse = (problem: string): never => {
    throw new EarlyValidationError(invalidParameter(problem).reason);
  };
  return (fields.entries('AttributeUpdates') ?? []).map(([name, each]): Action => {
    const [path, kind = 'PUT', value] = [pathOf(name), each.text('Action'), valueIn(each)];
    if (kind !== 'PUT' && kind !== 'ADD' && kind !== 'DELETE')
      throw invalid("Member must satisfy enum value set: [ADD, DELETE, PUT]' for Action");
    if (!value)
      return kind === 'DELETE' ? { kind: 'REMOVE', path } : refuse('Only DELETE action is allowed when no attribute value is specified');
    if (kind === 'PUT') return { kind: 'SET', path, term: { kind: 'value', value } };
    const type = typeOf(value);
    if (isSetType(type) || (kind === 'ADD' && (type === 'N' || type === 'L'))) return { kind, path, value };
    return refuse(`${kind === 'ADD' ? 'ADD action' : 'DELETE action with value'} is not supported for the type ${type}`);
  });
}

/** Translates `AttributesToGet`. */
export function legacyProjection(fields: Fields): Path[] | undefined {
  const names = fields.list('AttributesToGet', { min: 1 })?.map(asText);
  fields.throwIfInvalid();
  const seen = new Set<string>();
  return names?.map((name) => {
    if (seen.has(name)) throw invalidParameter(`Duplicate value in attribute name: ${name}`);
    seen.add(name);
    return pathOf(name);
  });
}
