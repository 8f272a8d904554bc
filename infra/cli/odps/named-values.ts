import type { Edit } from '../../../services/odps/core/edited-sql.ts';
import { sqlTokens } from '../../../services/odps/core/sql-tokens.ts';
import { UsageError } from '../../terminal/action.ts';

/** Replaces each `$name` outside strings and comments. Unlike a parameter, a constant lets a query skip partitions. Errors: UsageError. */
export function namedValueEdits(sql: string, values: Readonly<Record<string, string>>): Edit[] {
  const [tokens, unused] = [sqlTokens(sql), new Set(Object.keys(values))];
  const edits = tokens.flatMap(({ kind, value, start, end }, i): Edit | [] => {
    const name = tokens[i + 1];
    if (kind !== 'symbol' || value !== '$' || name?.kind !== 'word' || name.start !== end) return [];
    if (!Object.hasOwn(values, name.text)) throw new UsageError(`there is no value for $${name.text}`);
    unused.delete(name.text);
    return { start, end: name.end, text: ` ${values[name.text]} ` };
  });
  if (unused.size > 0) throw new UsageError(`the statement has no $${[...unused][0]}`);
  return edits;
}
