import { sqlTokens } from '../../../services/odps/core/sql-tokens.ts';

/** Splits a text into statements at their semicolons. `rest` is the unterminated text after the last one. */
export function splitSql(text: string): { statements: string[]; rest: string } {
  const statements: string[] = [];
  let [from, isBlank] = [0, true];
  for (const { kind, value, start, end } of sqlTokens(text)) {
    if (kind !== 'symbol' || value !== ';') {
      isBlank = false;
      continue;
    }
    if (!isBlank) statements.push(text.slice(from, start).trim());
    [from, isBlank] = [end, true];
  }
  return { statements, rest: isBlank ? '' : text.slice(from).trim() };
}
