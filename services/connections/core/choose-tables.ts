/** Applies a mirror's `tables` and `except` to what a catalogue lists. */
import { quotedName } from '../../base/sql-quote.ts';
import type { SourceTable, TableChoice } from '../mirror-contract.ts';
import { endsWithWildcard, matching, partCount } from './name-patterns.ts';

interface Named {
  schema: string;
  name: string;
}

export interface ListedTable extends Named {
  /** A query finds it without its schema. */
  isVisible: boolean;
  /** A wildcard passes over it, as for a partition, whose parent has its rows. */
  isHidden: boolean;
}

const pathOf = ({ schema, name }: Named): string[] => [schema, name];

export const nameOf = ({ schema, name }: Named): string => `${schema}.${name}`;

export const namesTable = (pattern: string, table: Named): boolean => matching(pattern, [table], pathOf).length > 0;

export function matchTables<Table extends ListedTable>(
  listed: readonly Table[],
  { tables }: TableChoice,
): { matched: Table[]; unmatched: string[] } {
  const found = tables.map((pattern) => {
    const [hasSchema, isWild] = [partCount(pattern) > 1, endsWithWildcard(pattern)];
    const candidates = listed.filter(({ isVisible, isHidden }) => (hasSchema || isVisible) && !(isWild && isHidden));
    return matching(pattern, candidates, pathOf);
  });
  return { matched: [...new Set(found.flat())], unmatched: tables.filter((_, i) => found[i]!.length === 0) };
}

/** An entry without a match is a problem, because what it has kept out may now have another name. */
export function applyExcept<Table extends Named & { columns: { name: string }[] }>(
  tables: readonly Table[],
  { except }: TableChoice,
): { chosen: (Table & Pick<SourceTable, 'excepted'>)[]; problems: string[] } {
  const columns = tables.flatMap((table) => table.columns.map((column) => ({ column, path: [...pathOf(table), column.name] })));
  const found = except.map((pattern): object[] => [
    ...matching(pattern, tables, pathOf),
    ...(partCount(pattern) > 1 ? matching(pattern, columns, ({ path }) => path).map(({ column }) => column) : []),
  ]);
  const left = new Set(found.flat());
  const chosen = tables
    .filter((table) => !left.has(table))
    .map((table) => ({
      ...table,
      columns: table.columns.filter((column) => !left.has(column)),
      excepted: table.columns.flatMap((column, position) => (left.has(column) ? { name: column.name, position } : [])),
    }));
  const unmatched = except
    .filter((_, i) => found[i]!.length === 0)
    .map(
      (entry) =>
        `"except" has ${entry}, which matches no table or column; write its new name if it was renamed, or remove the entry if it was dropped`,
    );
  return { chosen, problems: [...unmatched, ...chosen.flatMap(columnProblems)] };
}

function columnProblems(table: Named & { columns: { name: string }[] }): string[] {
  if (table.columns.length === 0) return [`${nameOf(table)} has no columns to copy; add it to "except"`];
  const seen = new Set<string>();
  return table.columns
    .filter(({ name }) => seen.size === seen.add(name.toLowerCase()).size)
    .map(({ name }) => `${nameOf(table)} has two columns named ${quotedName(name)} but for their case; add one to "except"`);
}
