/** Finds the names under which a query sees columns of numbers that are stored as text. It has only the syntax tree, so a name with two meanings is left out. */
import type { TableColumn } from '../../tables/contract.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface NamedTable {
  name: string;
  columns: readonly TableColumn[];
}

/** Regional numbers are left to regional-uses.ts. */
export const hasNumbersInText = ({ also, alsoWritten, isNeeded }: TableColumn): boolean => also !== undefined && !alsoWritten && !isNeeded;

/** @returns a function that gives the column behind a reference such as `['a', 'price']`, if it is certain that it has numbers in text */
export function numbersInText(tree: unknown, tables: readonly NamedTable[]): (reference: readonly string[]) => TableColumn | undefined {
  const nodes = [...nodesOf(tree)];
  /** Undefined stands for other text. */
  const meanings = new Map<string, (TableColumn | undefined)[]>();
  const add = (name: string, column: TableColumn | undefined): void => {
    const key = name.toLowerCase();
    meanings.set(key, [...(meanings.get(key) ?? []), column]);
  };
  const only = (name: string): TableColumn | undefined => {
    const [first, ...others] = meanings.get(name.toLowerCase()) ?? [];
    return others.every((other) => other !== undefined) ? first : undefined;
  };
  const find = (reference: readonly string[]): TableColumn | undefined => {
    const [name = '', qualifier] = reference.map((part) => part.toLowerCase()).reverse();
    const named = nodes.filter((node) => 'sample' in node && String(node.alias || node.table_name).toLowerCase() === qualifier);
    const table = named.length === 1 ? tables.find((each) => each.name === named[0]!.table_name) : undefined;
    const column = table?.columns.find((each) => each.name.toLowerCase() === name);
    return column ? (hasNumbersInText(column) ? column : undefined) : only(name);
  };

  const columns = tables.flatMap((table) => table.columns);
  for (const column of columns) if (column.type === 'VARCHAR') add(column.name, hasNumbersInText(column) ? column : undefined);
  // Inner queries come first, so a name can be handed on.
  for (const { class: kind, alias, column_names: names } of nodes)
    if (kind === 'COLUMN_REF' && alias && meanings.has((names as string[]).at(-1)!.toLowerCase()))
      add(String(alias), find(names as string[]));
  return find;
}

/** The sources of a query come before its other parts. */
function* nodesOf(value: unknown): Generator<Fields> {
  if (typeof value !== 'object' || value === null) return;
  const { cte_map, from_table, ...others } = value as Fields;
  for (const part of [cte_map, from_table, ...Object.values(others)]) yield* nodesOf(part);
  if (!Array.isArray(value)) yield value as Fields;
}
