import { sqlTokens } from '../../../services/odps/core/sql-tokens.ts';

/** Cuts a text after each semicolon that ends a statement. `rest`: what comes after the last one. */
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
