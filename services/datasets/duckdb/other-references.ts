/** Finds the references that have a column's name, but certainly mean something else: a column of another table, or an alias. */
import type { TableColumn } from '../contract.ts';
import { type Node, nodesIn } from './syntax-tree.ts';

export interface TableOfColumns {
  name: string;
  columns: readonly TableColumn[];
}

const lower = (name: unknown): string => String(name).toLowerCase();

export function otherReferences(nodes: readonly Node[], tables: readonly TableOfColumns[], column: TableColumn): Set<Node> {
  const name = lower(column.name);
  const cteNames = nodes.flatMap(({ cte_map }) => (((cte_map as Node | undefined)?.map ?? []) as Node[]).map(({ key }) => lower(key)));
  const columnOf = (source: Node): TableColumn | 'none' | 'unknown' => {
    const isTable = source.type === 'BASE_TABLE' && !cteNames.includes(lower(source.table_name));
    const table = isTable ? tables.find((each) => lower(each.name) === lower(source.table_name)) : undefined;
    const renamesColumns = ((source.column_name_alias ?? []) as string[]).length > 0;
    if (!table?.columns.length || renamesColumns) return 'unknown';
    return table.columns.find((each) => lower(each.name) === name) ?? 'none';
  };

  const others = new Set<Node>();
  for (const select of nodes.filter(({ type }) => type === 'SELECT_NODE')) {
    const sources = sourcesOf(select.from_table as Node);
    const inner = new Set(nodesIn(select).flatMap((node) => (node !== select && node.type === 'SELECT_NODE' ? nodesIn(node) : [])));
    for (const reference of nodesIn(select).filter((node) => node.class === 'COLUMN_REF' && !inner.has(node))) {
      const [last, qualifier] = (reference.column_names as string[]).map(lower).toReversed();
      if (last !== name) continue;
      const candidates = sources.filter((source) => qualifier === undefined || lower(source.alias || source.table_name) === qualifier);
      const found = candidates.map(columnOf).filter((each) => each !== 'none');
      const isOfOtherTable = found.length > 0 && found.every((each) => each !== 'unknown' && each !== column);
      if (isOfOtherTable || (qualifier === undefined && sortsByOtherAlias(select, reference, name))) others.add(reference);
    }
  }
  return others;
}

const sourcesOf = (from: Node): Node[] =>
  from.type === 'JOIN' ? [from.left, from.right].flatMap((side) => sourcesOf(side as Node)) : [from];

/** In `order by`, an alias hides a column. */
function sortsByOtherAlias({ modifiers, select_list }: Node, reference: Node, name: string): boolean {
  const isSortKey = (modifiers as Node[]).some(({ orders = [] }) => (orders as Node[]).some(({ expression }) => expression === reference));
  const item = (select_list as Node[]).find(({ alias }) => lower(alias) === name);
  if (!isSortKey || !item) return false;
  return !nodesIn(item).some(({ column_names = [] }) => lower((column_names as string[]).at(-1)) === name);
}
