/** Parses CREATE and DROP FUNCTION. `reader.sees` peeks, `accept` consumes if it matches, and `part` consumes up to one of the given words. */
import type { Change, FunctionDefinition } from './change.ts';
import type { TokenReader } from './token-reader.ts';

const LANGUAGES = ['python', 'typescript'] as const;
const NAME = /^[\p{L}_][\p{L}\p{N}_]*$/u;
/** Keywords of the clauses that can follow the return type, in any order. */
const CLAUSES = ['language', 'as', 'immutable', 'strict', 'stable', 'volatile'];

/** Parses the rest of `create function`, as in Postgres: `f(a bigint, b text) returns text language python as $$…$$`. */
export function readFunction(reader: TokenReader): FunctionDefinition {
  const name = functionName(reader);
  const parameters = reader.accept('(', ')') ? [] : reader.list(() => ({ name: reader.columnName(), type: reader.part('a type', ',') }));
  reader.expect('returns');
  const returns = reader.part('a type', ...CLAUSES);
  let language: FunctionDefinition['language'] | undefined;
  let code: string | undefined;
  let isStrict = false;
  while (reader.next) {
    if (reader.sees('stable', 'volatile'))
      reader.refuse('functions must always return the same for the same arguments: say immutable, or nothing');
    if (reader.accept('language')) language = readLanguage(reader);
    else if (reader.accept('as')) code = readCode(reader);
    else if (reader.accept('strict')) isStrict = true;
    else if (!reader.accept('immutable')) reader.fail('language, as, strict or the end');
  }
  return {
    name,
    parameters,
    returns,
    language: language ?? reader.fail('language'),
    code: code ?? reader.fail('as and a program'),
    isStrict,
  };
}

/** Parses the rest of `drop function`. */
export function readDropFunction(reader: TokenReader): Change {
  const ifExists = reader.accept('if', 'exists');
  const name = functionName(reader);
  // Functions can't be overloaded, so Postgres' list of parameter types is not needed.
  if (reader.sees('(')) reader.refuse('name the function without its parameters');
  return { kind: 'drop function', name, ifExists };
}

/** The name must be an identifier, because the user's code defines a function of the same name. */
function functionName(reader: TokenReader): string {
  const { kind, value = '' } = reader.next ?? {};
  if ((kind === 'word' || kind === 'quoted') && !NAME.test(value))
    reader.refuse('the name of a function can only have letters, digits and _');
  return reader.name().toLowerCase();
}

function readLanguage(reader: TokenReader): FunctionDefinition['language'] {
  const language = LANGUAGES.find((each) => each === reader.next?.value.toLowerCase());
  if (!language) reader.refuse('functions are written in python or typescript');
  reader.take();
  return language;
}

const readCode = (reader: TokenReader): string =>
  reader.next?.kind === 'string' ? reader.take().value : reader.fail('a program between $$ and $$');
