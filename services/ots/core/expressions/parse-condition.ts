/** Parses DynamoDB's condition expressions. Precedence, lowest first: `OR`, `AND`, `NOT`. Errors that are only noted are thrown by `finish`. */
import type { Value } from '../../contract.ts';
import { VALUE_TYPES } from '../parse-value.ts';
import { compare, typeOf, type ValueType } from '../value.ts';
import { COMPARATORS, type Condition, type Operand, type Operator, TEST_FUNCTIONS, type Test } from './condition.ts';
import { comparePaths, formatPath } from './path.ts';
import type { Placeholders } from './placeholders.ts';
import { ExpressionReader } from './reader.ts';

const IN_MAX = 100;

export function parseCondition(field: string, text: string, placeholders: Placeholders): Condition {
  const reader = new ExpressionReader(field, text, placeholders);
  /** Token positions of the last parenthesized condition, to detect redundant parentheses. */
  let lastGroup = { from: -1, to: -1 };

  const joined = (kind: 'AND' | 'OR', readPart: () => Condition): Condition => {
    const parts = [readPart()];
    while (reader.accept(kind)) parts.push(readPart());
    return parts.length === 1 ? parts[0]! : { kind, parts };
  };
  const condition = (): Condition => joined('OR', () => joined('AND', negation));
  const negation = (): Condition => {
    if (reader.accept('NOT')) return { kind: 'NOT', parts: [negation()] };
    const from = reader.position;
    if (!reader.accept('(')) return readTest(reader);
    const inner = reader.bracketed(condition);
    const to = reader.position;
    if (lastGroup.from === from + 1 && lastGroup.to === to - 1) reader.note('The expression has redundant parentheses;');
    lastGroup = { from, to };
    return inner;
  };
  const whole = condition();
  reader.finish();
  return whole;
}

function readTest(reader: ExpressionReader): Test {
  const name = reader.peek().toLowerCase() === 'size' ? undefined : reader.call(TEST_FUNCTIONS);
  const [operator, operands] = name ? [name, reader.bracketed(() => readArguments(reader, name))] : readComparison(reader);
  const test: Test = { kind: 'test', operator, operands };
  checkOperands(reader, test);
  return test;
}

function readArguments(reader: ExpressionReader, name: (typeof TEST_FUNCTIONS)[number]): Operand[] {
  const first: Operand = name.startsWith('attribute_') ? { kind: 'path', path: reader.path() } : readOperand(reader);
  if (name.endsWith('exists')) return [first];
  reader.expect(',');
  return [first, readOperand(reader)];
}

function readComparison(reader: ExpressionReader): [Operator, Operand[]] {
  const subject = readOperand(reader);
  const operator = reader.expect(...COMPARATORS, 'BETWEEN', 'IN');
  if (operator === 'IN') {
    reader.expect('(');
    return [operator, [subject, ...reader.bracketed(() => reader.commaList(() => readOperand(reader)))]];
  }
  const other = readOperand(reader);
  if (operator !== 'BETWEEN') return [operator, [subject, other]];
  reader.expect('AND');
  return [operator, [subject, other, readOperand(reader)]];
}

function readOperand(reader: ExpressionReader): Operand {
  const value = reader.value();
  if (value) return { kind: 'value', value };
  if (reader.call(['size'])) return { kind: 'size', path: reader.bracketed(() => reader.path()) };
  return { kind: 'path', path: reader.path() };
}

/** Rejects tests that could not be true for any item. */
function checkOperands(reader: ExpressionReader, { operator, operands }: Test): void {
  const [first, second] = operands;
  const values = operands.map((each) => (each.kind === 'value' ? each.value : undefined));
  const allow = (...types: ValueType[]): void => {
    const wrong = values.find((value) => value && !types.includes(typeOf(value)));
    if (wrong) reader.noteOperandType(operator, typeOf(wrong));
  };
  if (operator === 'begins_with') allow('S', 'B');
  if (operator === 'attribute_type') allow('S');
  if (operator === 'attribute_type' && values[1]?.S !== undefined && !VALUE_TYPES.includes(values[1].S as ValueType))
    reader.note(`Invalid attribute type name found; type: ${values[1].S}, valid types: { B,NULL,SS,BOOL,L,BS,N,NS,S,M }`);
  if (operator === 'BETWEEN' && values[1] && values[2]) reader.note(problemOfBounds(values[1], values[2]));
  if (operator === 'IN' && operands.length > IN_MAX + 1)
    reader.note(`The IN operator is provided with too many operands; number of operands: ${operands.length - 1}`);
  if (operator === 'contains' && first?.kind === 'path' && second?.kind === 'path' && comparePaths(first.path, second.path) === 0)
    reader.note(
      `The first operand must be distinct from the remaining operands for this operator or function; operator: contains, first operand: ${formatPath(first.path)}`,
    );
}

function problemOfBounds(low: Value, high: Value): string | undefined {
  const shown = (value: Value): string => `AttributeValue: {${typeOf(value)}:${value[typeOf(value)]}}`;
  const bounds = `lower bound operand: ${shown(low)}, upper bound operand: ${shown(high)}`;
  if (typeOf(low) !== typeOf(high)) return `The BETWEEN operator requires same data type for lower and upper bounds; ${bounds}`;
  if (compare(low, high) > 0) return `The BETWEEN operator requires upper bound to be greater than or equal to lower bound; ${bounds}`;
  return undefined;
}
