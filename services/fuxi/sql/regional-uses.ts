/**
 * A column such as `1.234,50` is text in its file. Compared or sorted as text it gives wrong answers, so a query gets it as numbers. It stays text only where the
 * query just passes it on, or treats it as text on purpose.
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import { quoted } from './database.ts';
import { type Node, nodesIn } from './query-facts.ts';

/** @param texts a query and its views @returns whether they want the column with this name as text */
export async function wantsText(connection: DuckDBConnection, texts: readonly string[]): Promise<(name: string) => boolean> {
  const queries: (Node | undefined)[] = [];
  for (const text of texts) {
    const answer = await connection.runAndReadAll(`select json_serialize_sql(${quoted(text)})::varchar`);
    queries.push((JSON.parse(String(answer.getRows()[0]![0])) as { statements?: { node: Node }[] }).statements?.[0]?.node);
  }
  return (name) => {
    const isColumn = (node: Node): boolean => node.class === 'COLUMN_REF' && isNamed((node.column_names as string[]).slice(-1), name);
    const isUsedAsText = nodesIn(queries).some((node) => textOperands(node).some(isColumn));
    return isUsedAsText || queries.every((query) => query && onlyPassesOn(query, name, isColumn));
  };
}

const isNamed = (names: unknown, name: string): boolean =>
  Array.isArray(names) && names.some((each) => String(each).toLowerCase() === name.toLowerCase());

const isTextConstant = (node: Node): boolean => node.class === 'CONSTANT' && ((node.value as Node).type as Node).id === 'VARCHAR';

/** Operands that DuckDB would also take as numbers, but in another spelling than the query expects. */
function textOperands(node: Node): Node[] {
  const operands = (node.children ?? [node.child, node.left, node.right].filter(Boolean)) as Node[];
  if (node.class === 'CAST') return (node.cast_type as Node).id === 'VARCHAR' ? operands : [];
  if (node.class === 'FUNCTION') return ['||', 'concat', 'concat_ws'].includes(String(node.function_name)) ? operands : [];
  return /^COMPARE_(EQUAL|NOTEQUAL|IN|NOT_IN)$/.test(String(node.type)) && operands.some(isTextConstant) ? operands : [];
}

/** Whether the column is at most an item of the result, and can't be reached without its name. */
function onlyPassesOn(query: Node, name: string, isColumn: (node: Node) => boolean): boolean {
  if (query.type !== 'SELECT_NODE' || query.aggregate_handling !== 'STANDARD_HANDLING') return false;
  const isPassed = (item: Node): boolean =>
    (isColumn(item) && !item.alias) || (item.class === 'STAR' && !item.columns && !isRenaming(item));
  const others = nodesIn({ ...query, type: '', select_list: (query.select_list as Node[]).filter((item) => !isPassed(item)) });
  const keys = [
    ...(query.group_expressions as Node[]),
    ...others.flatMap((node) => (node.orders ?? []) as Node[]).map((order) => order.expression as Node),
  ];
  const hidesNames = (node: Node): boolean =>
    /_NODE$|^(DISTINCT_MODIFIER|STAR|POSITIONAL_REFERENCE|PIVOT|SHOW_REF)$/.test(String(node.type)) ||
    node.ref_type === 'NATURAL' ||
    ((node.column_name_alias ?? []) as string[]).length > 0;
  return (
    !keys.some((key) => key.class === 'CONSTANT') &&
    !others.some((node) => isColumn(node) || isNamed(node.using_columns, name) || hidesNames(node))
  );
}

const isRenaming = (star: Node): boolean => [star.replace_list, star.rename_list].some((list) => Array.isArray(list) && list.length > 0);
