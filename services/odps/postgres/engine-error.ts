import { FeitianError, reasonOf } from '../../base/errors.ts';
import type { SqlCode } from '../contract.ts';
import type { EditedSql } from '../core/edited-sql.ts';
import { PostgresError, SQL_STATES } from './postgres-error.ts';

const STATES_BY_CODE: Readonly<Record<SqlCode, string>> = {
  InvalidSql: SQL_STATES.syntaxError,
  UnknownTable: '42P01',
  PermissionDenied: '42501',
  InputCorrupt: 'XX001',
  TooLarge: SQL_STATES.limitExceeded,
  QuotaExceeded: SQL_STATES.limitExceeded,
  Cancelled: SQL_STATES.queryCancelled,
  TableExists: '42P07',
  UnknownState: SQL_STATES.undefinedObject,
  Conflict: '40001',
  TransactionConflict: '40001',
  ReadOnly: '25006',
  SourceUnavailable: '58030',
};

const STATES_BY_CLASS: readonly (readonly [RegExp, string])[] = [
  [/^Parser Error/i, SQL_STATES.syntaxError],
  [/^Conversion Error|^Could not convert|^Type .* can't be cast/i, SQL_STATES.invalidText],
  [/^Out of Range Error/i, SQL_STATES.outOfRange],
  [/^Invalid Input Error/i, '22023'],
];

/** SQLSTATEs by message, since the engine's error code is too coarse. */
const STATES_BY_MESSAGE: readonly (readonly [RegExp, string])[] = [
  [/column .*not found|does not have a column/i, '42703'],
  [/Table with name .* does not exist/i, '42P01'],
  [/Function with name .* does not exist|No function matches/i, '42883'],
  [/Schema with name .* does not exist/i, '3F000'],
  [/Type with name .* does not exist/i, '42704'],
  [/must appear in the GROUP BY/i, '42803'],
  [/Ambiguous reference/i, '42702'],
  [/Duplicate key|violates (unique|primary key)/i, '23505'],
  [/NOT NULL constraint/i, '23502'],
  [/^Constraint Error/i, '23000'],
  [/^Out of Memory/i, '53200'],
  [/^(INTERRUPT|Interrupt)/, SQL_STATES.queryCancelled],
];

/** Converts an error of the SQL engine for a Postgres client. `original` is the client's text, and `edited` the text that the engine received. */
export function toPostgresError(error: unknown, original = '', edited?: EditedSql): PostgresError {
  if (error instanceof PostgresError) return error;
  const text = reasonOf(error);
  const [message = '', ...more] = text.split(/\n\s*\n?(?=LINE \d+:|Did you mean|Candidate bindings|\s*Candidate functions|HINT:)/);
  const hints = more.filter((part) => !part.startsWith('LINE ')).map((part) => part.replace(/^HINT:\s*/, '').trim());
  if (error instanceof FeitianError && typeof error.details.hint === 'string') hints.push(error.details.hint);
  const stateByCode = error instanceof FeitianError ? STATES_BY_CODE[error.code as SqlCode] : undefined;
  const isGeneral = stateByCode === undefined || stateByCode === SQL_STATES.syntaxError;
  const stateByMessage = isGeneral || (error as FeitianError).details.sqlState ? specificState(error, text) : undefined;
  return new PostgresError({ sqlState: stateByMessage ?? stateByCode ?? SQL_STATES.internalError }, message.trim(), {
    hint: hints.join('\n') || undefined,
    position: edited && positionOf(error, original, edited),
    cause: error,
  });
}

/** Matches DuckDB's error class first and ignores quoted text, because a user's value or name can look like any message. */
function specificState(error: unknown, text: string): string | undefined {
  const { details, cause }: Partial<FeitianError> = error instanceof FeitianError ? error : {};
  if (typeof details?.sqlState === 'string') return details.sqlState;
  const messages = cause instanceof Error ? [cause.message, text] : [text];
  const byClass = STATES_BY_CLASS.find(([pattern]) => messages.some((message) => pattern.test(message)));
  return (byClass ?? STATES_BY_MESSAGE.find(([pattern]) => pattern.test(text.replace(/"[^"]*"/g, '""'))))?.[1];
}

/** Clients count code points, but string offsets count UTF-16 units. */
function positionOf(error: unknown, original: string, edited: EditedSql): number | undefined {
  const position = error instanceof FeitianError ? error.details.position : undefined;
  if (typeof position !== 'number') return undefined;
  return Array.from(original.slice(0, edited.originalOffset(position - 1))).length + 1;
}
