/** Lets a DuckDB query refuse a value, and finds that refusal again in whatever error has wrapped it. */
import { messageOf } from '../../base/errors.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';

export const SHOWN_CHARACTERS_MAX = 60;

/** @param rowSql gives words that follow the value, and name its row */
export function refuseValueSql(column: string, type: string, textSql: string, reason: string, rowSql = "''"): string {
  const subject = quoted(`<refused>the column ${quotedName(column)} of type ${type} has `);
  return `error(${subject} || left(${textSql}, ${SHOWN_CHARACTERS_MAX}) || ${rowSql} || ${quoted(`, ${reason}</refused>`)})`;
}

export function refusedValueOf(error: unknown): ConnectionError | undefined {
  const reason = /<refused>(.*?)<\/refused>/s.exec(messageOf(error))?.[1];
  return reason === undefined ? undefined : new ConnectionError('Refused', reason);
}
