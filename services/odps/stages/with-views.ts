import { quotedName } from '../../datasets/client.ts';
import { sqlTokens } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';
import type { View } from '../engine/find-sources.ts';

/** The same query with its views as CTEs. They are in a scope around the query, so its own CTEs may have the name of a view, or of a table that a view reads. */
export function withViews(sql: string, views: readonly View[]): string {
  if (views.length === 0) return sql;
  const named = views.map(({ name, query }) => `${quotedName(name)} as not materialized ${subquery(query)}`);
  return `with ${named.join(', ')} from ${subquery(sql)}`;
}

/** Leaves out final semicolons and comments. */
function subquery(sql: string): string {
  const last = sqlTokens(sql).findLast((token) => !is(token, ';'));
  return `(${sql.slice(0, last?.end)})`;
}
