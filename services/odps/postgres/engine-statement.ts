import type { DuckDBType, DuckDBValue } from '@duckdb/node-api';
import { type Edit, EditedSql } from '../core/edited-sql.ts';
import type { Token } from '../core/sql-tokens.ts';
import type { CopyInput, PreparedSql, PrepareOptions, SqlAnswer, SqlSession } from '../session-contract.ts';
import { toPostgresError } from './engine-error.ts';
import { GUESSES, isUntyped, type Parameter, planParameter } from './parameters.ts';
import { type PostgresType, postgresType, typeByOid } from './postgres-types.ts';
import { translate } from './translate.ts';

/** A Postgres client's statement, rewritten for DuckDB and prepared in the SQL engine, with a type for each parameter. */
export interface EngineStatement {
  readonly parameters: readonly Parameter[];
  readonly columns: PreparedSql['columns'];
  run(values: readonly DuckDBValue[], signal: AbortSignal, input?: CopyInput): Promise<SqlAnswer>;
  close(): void;
}

export interface StatementText extends PrepareOptions {
  /** The client's whole query text. */
  readonly original: string;
  readonly tokens: readonly Token[];
  /** Rewrites that the engine needs to understand the statement. */
  readonly edits: readonly Edit[];
  /** Parameter type oids declared by the client; 0 means unspecified. */
  readonly types: readonly number[];
  readonly signal: AbortSignal;
}

export async function prepareInEngine(session: Pick<SqlSession, 'prepare'>, text: StatementText): Promise<EngineStatement> {
  const { edits, notes } = await translate(session, text);
  const statement = await prepareTyped(session, { ...text, edits });
  if (notes.length === 0) return statement;
  return {
    ...statement,
    async run(values, signal, input) {
      const answer = await statement.run(values, signal, input);
      return { ...answer, notes: [...notes, ...(answer.notes ?? [])] };
    },
  };
}

/**
 * Prepares a statement so that every parameter has a type. The engine infers it where possible. Otherwise the client's declared type or a guess is
 * used, and the statement is prepared again with a cast around the parameter.
 */
async function prepareTyped(session: Pick<SqlSession, 'prepare'>, text: StatementText): Promise<EngineStatement> {
  const first = await prepareEdited(session, text, text.edits);
  const types = first.prepared.parameters.map((_, i) => givenType(text, i, first.prepared.parameters[i]!));
  if (first.prepared.parameters.length === 0) return toStatement(first, text, []);
  const expected = first.prepared.parameters;
  // While any parameter is untyped, the engine doesn't infer the others' types from their casts either.
  const isUndecided = (type: DuckDBType, i: number): boolean => isUntyped(type) && !types[i] && hasCast(text.tokens, i + 1);
  const plan = (guess: PostgresType): (Parameter | undefined)[] =>
    expected.map((type, i) => (isUndecided(type, i) ? undefined : planParameter(types[i], type, guess)));
  const likely = plan(GUESSES[0]!);
  if (isPlanned(likely) && likely.every(({ castTo }) => !castTo)) return toStatement(first, text, likely);
  first.prepared.close();

  const isGuessed = expected.some((type, i) => isUntyped(type) && !types[i]);
  let firstError: unknown;
  for (const guess of isGuessed ? GUESSES : GUESSES.slice(0, 1)) {
    try {
      return await prepareWithCasts(session, text, plan(guess), guess);
    } catch (error) {
      firstError ??= error;
    }
  }
  throw firstError;
}

function givenType({ types, tokens }: StatementText, i: number, expected: DuckDBType): PostgresType | undefined {
  const type = typeByOid(types[i] ?? 0) ?? castType(tokens, i + 1);
  // Treat a numeric that is assigned to a text column as a string (category `S`), so that it keeps exactly the digits that were sent.
  return type?.name === 'numeric' && String(expected) === 'VARCHAR' && ['insert', 'update'].includes(tokens[0]!.value)
    ? { ...type, category: 'S' }
    : type;
}

const isPlanned = (parameters: readonly (Parameter | undefined)[]): parameters is Parameter[] =>
  parameters.every((each) => each !== undefined);

/** Prepares with casts. A parameter that is undefined in `plans` is decided once the other casts have let the engine infer its type. */
async function prepareWithCasts(
  session: Pick<SqlSession, 'prepare'>,
  text: StatementText,
  plans: readonly (Parameter | undefined)[],
  guess: PostgresType,
): Promise<EngineStatement> {
  const edited = await prepareEdited(session, text, withCasts(text, plans));
  const { prepared } = edited;
  if (!isPlanned(plans)) {
    const all = plans.map((each, i) => each ?? planParameter(undefined, prepared.parameters[i]!, guess));
    if (all.some(({ castTo }, i) => castTo && !plans[i])) {
      prepared.close();
      return prepareWithCasts(session, text, all, guess);
    }
    return toStatement(edited, text, all);
  }
  const isDescribed = !prepared.parameters.some(isUntyped);
  return toStatement(edited, text, plans, isDescribed ? prepared.columns : await describeColumns(session, text, plans));
}

/** Whether a cast in the statement fixes a parameter's type. A cast to text does not. */
function hasCast(tokens: readonly Token[], parameter: number): boolean {
  const at = tokens.findIndex(({ kind, value }) => kind === 'parameter' && value === String(parameter));
  return tokens[at + 1]?.value === '::' && (tokens[at + 3]?.value === '[' || !['varchar', 'text'].includes(tokens[at + 2]?.value ?? ''));
}

/** The type of a parameter that is cast to `oid` or `oid[]`. The engine has no such type, but clients that write `$1::oid[]` send oids. */
function castType(tokens: readonly Token[], parameter: number): PostgresType | undefined {
  const at = tokens.findIndex(({ kind, value }) => kind === 'parameter' && value === String(parameter));
  if (tokens[at + 1]?.value !== '::' || tokens[at + 2]?.value !== 'oid') return undefined;
  return postgresType(tokens[at + 3]?.value === '[' ? '_oid' : 'oid');
}

/**
 * The result columns of a statement whose parameters stay untyped because their values don't matter. The engine reports no columns until all
 * parameters are typed, so typed nulls are substituted.
 */
async function describeColumns(
  session: Pick<SqlSession, 'prepare'>,
  text: StatementText,
  parameters: readonly Parameter[],
): Promise<PreparedSql['columns']> {
  const { prepared } = await prepareEdited(
    session,
    text,
    replaceParameters(text, (i) => `null::${parameters[i]!.castTo ?? parameters[i]!.type.sql}`),
  );
  prepared.close();
  return prepared.columns;
}

/** Edits that cast the parameters. `coalesce` forces a parameter to be text; a cast alone would leave its type open. */
const withCasts = (text: StatementText, parameters: readonly (Parameter | undefined)[]): Edit[] =>
  replaceParameters(text, (i) => {
    const castTo = parameters[i]?.castTo;
    return castTo === undefined ? undefined : `cast(coalesce($${i + 1}, null::varchar) as ${castTo})`;
  });

/** `replacement` gets the 0-based index of a parameter. */
function replaceParameters({ tokens, edits }: StatementText, replacement: (index: number) => string | undefined): Edit[] {
  const replaced = tokens.flatMap(({ kind, value, start, end }): Edit[] => {
    const text = kind === 'parameter' ? replacement(Number(value) - 1) : undefined;
    return text === undefined ? [] : [{ start, end, text }];
  });
  return [...edits, ...replaced];
}

interface PreparedEdit {
  readonly prepared: PreparedSql;
  readonly sql: EditedSql;
}

async function prepareEdited(
  session: Pick<SqlSession, 'prepare'>,
  { original, tokens, signal, runsAtOnce }: StatementText,
  edits: readonly Edit[],
): Promise<PreparedEdit> {
  const sql = new EditedSql(original, tokens[0]!.start, tokens.at(-1)!.end, edits);
  try {
    return { prepared: await session.prepare(sql.sql, signal, { runsAtOnce }), sql };
  } catch (error) {
    throw toPostgresError(error, original, sql);
  }
}

function toStatement(
  { prepared, sql }: PreparedEdit,
  { original }: StatementText,
  parameters: readonly Parameter[],
  columns = prepared.columns,
): EngineStatement {
  return {
    parameters,
    columns,
    async run(values, signal, input) {
      signal.throwIfAborted();
      try {
        return await prepared.run(values, signal, input);
      } catch (error) {
        throw toPostgresError(error, original, sql);
      }
    },
    close: () => prepared.close(),
  };
}
