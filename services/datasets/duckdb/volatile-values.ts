/**
 * Finds values that change although their row does not. Unlike `isRepeatable`, it counts only what is known to be volatile, because the query may be
 * one of Postgres or MySQL, whose functions DuckDB does not know.
 */

import { type Node, nodesIn } from './syntax-tree.ts';
import { columnNameOf } from './trace-columns.ts';

/** The parser takes these for columns. */
const CLOCK_KEYWORD = /^(current_|local)(date|time|timestamp)$/;
const CLOCK_FUNCTION = /^(now|today|((get_)?current_(local)?|local|cur|sys|utc_|clock_|statement_|transaction_)(date|time|timestamp))$/;
/** Volatile calls that DuckDB does not list, with their number of arguments. */
const OTHER_CALLS = ['age/1', 'ago/1', 'rand/0', 'unix_timestamp/0'];

const withoutCasts = (node: Node): Node => (node.class === 'CAST' ? withoutCasts(node.child as Node) : node);

/**
 * A bare `now() as loaded_at` is meant to keep its value, so only what is computed from it counts.
 * @param inputClocks such columns of the select's input
 */
export function findVolatile(
  selected: readonly Node[],
  functions: ReadonlySet<string>,
  inputClocks: readonly string[] = [],
): { isVolatile: boolean; clocks: string[] } {
  const clocks = [...inputClocks];
  const isClock = (node: Node): boolean => {
    const column = columnNameOf(node);
    return column ? CLOCK_KEYWORD.test(column) || clocks.includes(column) : CLOCK_FUNCTION.test(String(node.function_name));
  };
  // DuckDB lists `error` as volatile to keep the optimizer from calling it.
  const isVolatileCall = ({ function_name: name, children = [] }: Node): boolean =>
    typeof name === 'string' && name !== 'error' && (functions.has(name) || OTHER_CALLS.includes(`${name}/${(children as Node[]).length}`));
  let isVolatile = false;
  for (const item of selected) {
    if (isClock(withoutCasts(item))) clocks.push(String(item.alias).toLowerCase());
    else isVolatile ||= nodesIn(item).some((node) => isClock(node) || isVolatileCall(node));
  }
  return { isVolatile, clocks };
}
