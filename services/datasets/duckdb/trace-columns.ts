/** Follows the columns of a query back to those of its source, by their names alone. In doubt, a name counts as a column of the source. */

import type { ColumnOrigins, TracedRows } from '../row-mapping-contract.ts';
import { type Node, nodesIn } from './syntax-tree.ts';

/** Functions that give several rows, in DuckDB or in Postgres. DuckDB's `generate_series` gives a list, unless it is a table. */
const EXPANSION = /^(unnest|unlist|generate_subscripts|\w+_to_table|jsonb?_(each|tree|array_elements|object_keys)(_text)?)$/;

export const isExpansion = ({ function_name: name }: Node): boolean => EXPANSION.test(String(name));

/** Undefined unless the node refers to a column. */
export const columnNameOf = (node: Node): string | undefined => (node.column_names as string[] | undefined)?.at(-1)?.toLowerCase();

export function nodesOutsideSubqueries(part: unknown): Node[] {
  const all = nodesIn(part);
  const inner = new Set(nodesIn(all.map(({ subquery }) => subquery)));
  return all.filter((node) => !inner.has(node));
}

/** The source's columns that expressions are made of, without the lists that they unnest. */
export function originsOf(expressions: unknown, origins: ColumnOrigins): string[] {
  const all = nodesIn(expressions);
  const unnested = new Set(nodesIn(all.filter(isExpansion)));
  const names = all.flatMap((node) => {
    const path =
      node.class === 'COLUMN_REF' && !unnested.has(node) ? (node.column_names as string[]).map((name) => name.toLowerCase()) : [];
    return origins.get(path[0]!) ?? path.flatMap((name) => [name, ...(origins.get(name) ?? [])]);
  });
  return [...new Set(names)];
}

export function withAliases(rows: TracedRows, selected: readonly Node[]): TracedRows {
  const stars = nodesIn(selected).filter((node) => node.class === 'STAR');
  const isHidden = stars.some((star) => star.columns || [star.rename_list, star.replace_list].flat().length > 0);
  if (!rows.origins || isHidden) return { ...rows, origins: undefined };
  const origins = new Map(rows.origins);
  const copies = new Map(rows.copies);
  for (const item of selected) {
    const column = columnNameOf(item);
    const name = String(item.alias).toLowerCase() || column;
    if (!name) continue;
    origins.set(name, originsOf(item, origins));
    copies.set(name, column && rows.copies?.has(column) ? rows.copies.get(column) : column);
  }
  return { ...rows, origins, copies };
}

/** The expressions of each grouping set of a select, with those of the select list in place of positions and aliases. */
export function groupsOf(select: Node, isAggregate: (node: Node) => boolean): Node[][] {
  const selected = select.select_list as Node[];
  const plain = selected.filter((item) => !nodesOutsideSubqueries(item).some(isAggregate));
  if (select.aggregate_handling === 'FORCE_AGGREGATES') return [plain];
  const groups = (select.group_expressions as Node[]).map((group) => {
    if (group.class === 'CONSTANT') return selected[Number((group.value as Node).value) - 1] ?? group;
    return plain.find(({ alias }) => String(alias).toLowerCase() === String(group.column_names).toLowerCase()) ?? group;
  });
  const sets = select.group_sets as number[][];
  return sets.length === 0 ? [[]] : sets.map((set) => set.map((i) => groups[i]!));
}
