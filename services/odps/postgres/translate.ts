import type { DuckDBType } from '@duckdb/node-api';
import { type Edit, EditedSql } from '../core/edited-sql.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';
import type { SqlSession } from '../session-contract.ts';
import { findCasts } from './casts.ts';
import { findDefinitions } from './definitions.ts';
import { doubleRewrites } from './double-rewrites.ts';
import type { StatementText } from './engine-statement.ts';
import { castLiteralRewrites, untypedLiteralRewrites, untypedLiterals } from './literal-rewrites.ts';
import { type Rewrite, typeRewrites } from './type-rewrites.ts';

export interface Translation {
  /** Includes the edits that the statement already had. */
  readonly edits: readonly Edit[];
  readonly notes: readonly string[];
}

/** Rewrites a statement's type names and literals so that they keep their Postgres meaning in DuckDB. */
export async function translate(session: Pick<SqlSession, 'prepare'>, text: StatementText): Promise<Translation> {
  const { original, tokens } = text;
  const overlapsNoEdit = ({ edits }: Rewrite): boolean => !edits.some((edit) => text.edits.some((given) => overlap(edit, given)));
  const casts = findCasts(tokens);
  const definitions = findDefinitions(original, tokens);
  // A default is cast to its column's type.
  const defaults = definitions.flatMap(({ type, default: operand }) => (operand ? [{ whole: operand, operand, type }] : []));
  const explicit = [
    ...typeRewrites(tokens, casts, definitions),
    ...castLiteralRewrites(tokens, [...casts, ...defaults]),
    ...doubleRewrites(tokens, casts),
  ].filter(overlapsNoEdit);
  const edits = [...text.edits, ...explicit.flatMap((rewrite) => rewrite.edits)];
  const replacedEnds = new Set(edits.flatMap(({ start, end }) => (start < end ? [end] : [])));
  const literals = takesParameters(tokens) ? untypedLiterals(tokens, casts).filter(({ end }) => !replacedEnds.has(end)) : [];
  const types = literals.length > 0 ? await inferTypes(session, { ...text, edits }, literals) : [];
  const inferred = literals.flatMap((literal, i) => untypedLiteralRewrites(literal, types[i]));
  const notes = [...explicit, ...inferred].flatMap(({ note }) => note ?? []);
  return { edits: [...edits, ...inferred.flatMap((rewrite) => rewrite.edits)], notes: [...new Set(notes)] };
}

const overlap = (a: Edit, b: Edit): boolean => a.start < b.end && b.start < a.end;

/** Whether literals can be replaced by parameters. In `comment` and `create function` they can't, because those strings are not values. */
const takesParameters = (tokens: readonly Token[]): boolean =>
  !is(tokens[0], 'comment') && !(is(tokens[0], 'create') && (is(tokens[1], 'function') || is(tokens[3], 'function')));

/** Prepares the statement with the literals replaced by parameters, so that the engine infers their types. */
async function inferTypes(
  session: Pick<SqlSession, 'prepare'>,
  { original, tokens, edits, signal }: StatementText,
  literals: readonly Token[],
): Promise<readonly DuckDBType[]> {
  const count = tokens.reduce((most, { kind, value }) => (kind === 'parameter' ? Math.max(most, Number(value)) : most), 0);
  const parameters = literals.map(({ start, end }, i) => ({ start, end, text: ` $${count + i + 1} ` }));
  // A view takes no parameters, but its query does.
  const query = is(tokens[0], 'create') ? tokens[tokens.findIndex((token) => is(token, 'as')) + 1] : tokens[0];
  const { sql } = new EditedSql(original, (query ?? tokens[0]!).start, tokens.at(-1)!.end, [...edits, ...parameters]);
  try {
    const prepared = await session.prepare(sql, signal);
    prepared.close();
    return prepared.parameters.slice(count);
  } catch {
    return []; // a parameter is not allowed there, or the statement itself will fail next
  }
}
