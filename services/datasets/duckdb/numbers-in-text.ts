/** Resolves column references in a query to columns of numbers stored as text. Only the syntax tree is available, so ambiguous names are skipped. */
import type { TableColumn } from '../contract.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface NamedTable {
  name: string;
  columns: readonly TableColumn[];
}

/** Whether a text column has a numeric or date alternative type (`also`) that the query does not use yet. Locale formats: regional-uses.ts. */
export const hasNumbersInText = ({ also, alsoWritten, isNeeded }: TableColumn): boolean => also !== undefined && !alsoWritten && !isNeeded;

/** ISO times are sorted by order-as-times.ts. */
const sortsByCast = (column: TableColumn): boolean => hasNumbersInText(column) && !column.times;

/** @returns a function that resolves a reference such as `['a', 'price']` to its column, if that column certainly holds numbers as text */
export function numericTextResolver(
  tree: unknown,
  tables: readonly NamedTable[],
): (reference: readonly string[]) => TableColumn | undefined {
  const nodes = [...nodesOf(tree)];
  /** Columns that each name may refer to. Undefined stands for an ordinary text column. */
  const meanings = new Map<string, (TableColumn | undefined)[]>();
  const add = (name: string, column: TableColumn | undefined): void => {
    const key = name.toLowerCase();
    meanings.set(key, [...(meanings.get(key) ?? []), column]);
  };
  const resolveName = (name: string): TableColumn | undefined => {
    const [first, ...others] = meanings.get(name.toLowerCase()) ?? [];
    return others.every((other) => other !== undefined) ? first : undefined;
  };
  const resolve = (reference: readonly string[]): TableColumn | undefined => {
    const [name = '', qualifier] = reference.map((part) => part.toLowerCase()).reverse();
    const tableRefs = nodes.filter((node) => 'sample' in node && String(node.alias || node.table_name).toLowerCase() === qualifier);
    const table = tableRefs.length === 1 ? tables.find((each) => each.name === tableRefs[0]!.table_name) : undefined;
    const column = table?.columns.find((each) => each.name.toLowerCase() === name);
    return column ? (sortsByCast(column) ? column : undefined) : resolveName(name);
  };

  const columns = tables.flatMap((table) => table.columns);
  for (const column of columns) if (column.type === 'VARCHAR') add(column.name, sortsByCast(column) ? column : undefined);
  // Subqueries come first, so an alias can propagate to the outer query.
  for (const { class: kind, alias, column_names: names } of nodes)
    if (kind === 'COLUMN_REF' && alias && meanings.has((names as string[]).at(-1)!.toLowerCase()))
      add(String(alias), resolve(names as string[]));
  return resolve;
}

/** Yields the nodes of a syntax tree, with a query's CTEs and `from` clause before its other parts. */
function* nodesOf(value: unknown): Generator<Fields> {
  if (typeof value !== 'object' || value === null) return;
  const { cte_map, from_table, ...others } = value as Fields;
  for (const part of [cte_map, from_table, ...Object.values(others)]) yield* nodesOf(part);
  if (!Array.isArray(value)) yield value as Fields;
}
