/** The key condition of a DynamoDB `Query`: it selects one partition, and optionally a range of sort keys. A test compares one key attribute. */
import type { Item, Value } from '../../contract.ts';
import { invalid, invalidParameter } from '../errors.ts';
import { type Condition, conditionHolds, type Operator } from '../expressions/condition.ts';
import { type KeyAttribute, type KeySchema, keyAttributes } from '../table.ts';
import { typeOf } from '../value.ts';

const KEY_OPERATORS = ['=', '<', '<=', '>', '>=', 'BETWEEN', 'begins_with'] as const;
const MIRRORED: Partial<Record<Operator, Operator>> = { '=': '=', '<': '>', '<=': '>=', '>': '<', '>=': '<=' };

export interface KeyTest {
  readonly name: string;
  readonly operator: (typeof KEY_OPERATORS)[number];
  readonly values: readonly Value[];
}

/** Tests in the order of the key's attributes. All operators are `=`, except perhaps the last sort key's. */
export interface KeyCondition {
  readonly partition: readonly KeyTest[];
  readonly sort: readonly KeyTest[];
}

const refusal = (problem: string): Error => invalid(`Invalid KeyConditionExpression: ${problem}`);

/** Flattens a condition into key tests, with the checks that need no table schema. */
export function keyTestsOf(condition: Condition): KeyTest[] {
  if (condition.kind === 'AND') {
    const tests = condition.parts.flatMap(keyTestsOf);
    if (new Set(tests.map(({ name }) => name)).size < tests.length)
      throw refusal('KeyConditionExpressions must only contain one condition per key');
    return tests;
  }
  const operatorName = condition.kind === 'test' ? condition.operator : condition.kind;
  if (condition.kind !== 'test' || !KEY_OPERATORS.some((each) => each === operatorName))
    throw invalid(`Invalid operator used in KeyConditionExpression: ${operatorName}`);
  const mirrored = condition.operands[0]!.kind === 'value' ? MIRRORED[condition.operator] : undefined;
  const [subject, ...others] = mirrored ? condition.operands.toReversed() : condition.operands;
  const values = others.flatMap((each) => (each.kind === 'value' ? [each.value] : []));
  if (subject?.kind !== 'path' || values.length < others.length)
    throw invalid('Invalid condition in KeyConditionExpression: Each condition must compare one key attribute with values');
  if (subject.path.length > 1) throw refusal('KeyConditionExpressions cannot have conditions on nested attributes');
  const unordered = operatorName === '=' ? undefined : values.map(typeOf).find((type) => !['S', 'N', 'B'].includes(type));
  if (unordered)
    throw refusal(`Incorrect operand type for operator or function; operator or function: ${operatorName}, operand type: ${unordered}`);
  return [{ name: subject.path[0], operator: (mirrored ?? operatorName) as KeyTest['operator'], values }];
}

/** Matches the tests to the key attributes of a table or an index, and checks them against that schema. */
export function bindKeyTests(tests: readonly KeyTest[], schema: KeySchema): KeyCondition {
  const attributes = keyAttributes(schema);
  if (tests.length > attributes.length)
    throw invalid(
      `The number of query conditions (${tests.length}) exceeds the number of key attributes defined in the schema (${attributes.length})`,
    );
  const testOf = ({ name }: KeyAttribute): KeyTest | undefined => tests.find((test) => test.name === name);
  const namesNotEqual = (some: readonly KeyAttribute[]): string =>
    some.flatMap((each) => (testOf(each)?.operator === '=' ? [] : [each.name])).join(', ');
  const missingKey = ({ name }: KeyAttribute): Error => invalid(`Query condition missed key schema element: ${name}`);

  const withoutEquality = namesNotEqual(schema.partition);
  if (withoutEquality && (schema.partition.length > 1 || schema.sort.length > 1))
    throw invalid(`HASH key attributes ${withoutEquality} must have equality conditions specified in the query`);
  if (withoutEquality) throw testOf(schema.partition[0]!) ? invalid('Query key condition not supported') : missingKey(schema.partition[0]!);
  if (attributes.filter(testOf).length < tests.length) throw missingKey(attributes.find((each) => !testOf(each))!);

  const sort = schema.sort.slice(0, schema.sort.findLastIndex(testOf) + 1);
  const skipped = namesNotEqual(sort.slice(0, -1));
  if (skipped)
    throw invalid(
      `RANGE key attributes ${skipped} must have equality conditions specified in the query because a condition is present on key attribute ${sort.at(-1)!.name}`,
    );
  if (attributes.some((each) => testOf(each)?.values.some((value) => typeOf(value) !== each.type)))
    throw invalidParameter('Condition parameter type does not match schema type');
  return { partition: schema.partition.map((each) => testOf(each)!), sort: sort.map((each) => testOf(each)!) };
}

/** Checks `ExclusiveStartKey`: a query can only resume from a key that it could have returned. */
export function checkStartsWithin({ partition, sort }: KeyCondition, start: Item): void {
  const passes = ({ name, operator, values }: KeyTest): boolean => {
    const operands = [start[name]!, ...values].map((value) => ({ kind: 'value', value }) as const);
    return conditionHolds({ kind: 'test', operator, operands }, undefined);
  };
  if (!sort.every(passes)) throw invalid('The provided starting key does not match the range key predicate');
  if (partition.every(passes)) return;
  throw invalid(
    sort.length > 0
      ? 'The query can return at most one row and cannot be restarted'
      : 'The provided starting key is outside query boundaries based on provided conditions',
  );
}
