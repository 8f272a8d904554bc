/** Parses DynamoDB's update expressions, such as `SET a = a + :n REMOVE b`. `reader.note` defers an error until `finish`. */
import { isSetType, typeOf, type ValueType } from '../value.ts';
import { pathConflictOf } from './path.ts';
import type { Placeholders } from './placeholders.ts';
import { ExpressionReader } from './reader.ts';
import type { Action, Term } from './update.ts';

const SECTIONS = ['SET', 'REMOVE', 'ADD', 'DELETE'] as const;
/** Type names in the error messages of `ADD` and `DELETE`. */
const TYPE_NAMES: Partial<Record<ValueType, string>> = { S: 'STRING', N: 'NUMBER', B: 'Binary', L: 'LIST', M: 'MAP' };

export function parseUpdate(text: string, placeholders: Placeholders): Action[] {
  const reader = new ExpressionReader('UpdateExpression', text, placeholders);
  const actions: Action[] = [];
  do {
    const kind = reader.expect(...SECTIONS);
    if (actions.some((each) => each.kind === kind)) reader.note(`The "${kind}" section can only be used once in an update expression;`);
    actions.push(...reader.commaList(() => readAction(reader, kind)));
  } while (reader.peek() !== '');
  reader.note(pathConflictOf(SECTIONS.flatMap((kind) => actions.filter((each) => each.kind === kind)).map(({ path }) => path)));
  reader.finish();
  return actions;
}

function readAction(reader: ExpressionReader, kind: Action['kind']): Action {
  const path = reader.path();
  if (kind === 'REMOVE') return { kind, path };
  if (kind === 'SET') {
    reader.expect('=');
    return { kind, path, term: readSum(reader) };
  }
  const value = reader.value() ?? reader.failSyntax();
  const type = typeOf(value);
  if (!isSetType(type) && !(kind === 'ADD' && type === 'N'))
    reader.note(
      `Incorrect operand type for operator or function; operator: ${kind}, operand type: ${TYPE_NAMES[type] ?? type}, typeSet: ALLOWED_FOR_ADD_OPERAND`,
    );
  return { kind, path, value };
}

function readSum(reader: ExpressionReader): Term {
  const first = readTerm(reader);
  const kind = reader.accept('+', '-');
  return kind ? { kind, operands: checkLiteralTypes('N', kind, [first, readTerm(reader)], reader) } : first;
}

function readTerm(reader: ExpressionReader): Term {
  if (reader.accept('(')) return reader.bracketed(() => readSum(reader));
  const value = reader.value();
  if (value) return { kind: 'value', value };
  const kind = reader.call(['if_not_exists', 'list_append']);
  if (!kind) return { kind: 'path', path: reader.path() };
  const terms = reader.bracketed(() => reader.commaList(() => readTerm(reader)));
  if (kind === 'if_not_exists' && terms[0]!.kind !== 'path')
    reader.note(`Operator or function requires a document path; operator or function: ${kind}`);
  if (terms.length !== 2)
    reader.note(
      `Incorrect number of operands for operator or function; operator or function: ${kind}, number of operands: ${terms.length}`,
    );
  const operands = terms as [Term, Term];
  return { kind, operands: kind === 'list_append' ? checkLiteralTypes('L', kind, operands, reader) : operands };
}

/** Reports literal operands of another type. Operands from the item are checked when the update is applied. */
function checkLiteralTypes(type: ValueType, operator: string, operands: [Term, Term], reader: ExpressionReader): [Term, Term] {
  for (const term of operands)
    if (term.kind === 'value' && typeOf(term.value) !== type) reader.noteOperandType(operator, typeOf(term.value));
  return operands;
}
