import type { CatalogueTable } from './tables.ts';

export interface FoundTable extends CatalogueTable {
  /** The columns that have a word of the search. */
  matches: string[];
}

/** Finds the tables that have each word, in any case. Those that have them in their name come first. */
export function searchTables(tables: readonly CatalogueTable[], search: string): FoundTable[] {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const has = (word: string, ...texts: (string | undefined)[]): boolean => texts.some((text) => text?.toLowerCase().includes(word));
  const found = tables.flatMap((table) => {
    const columnsWith = (word: string): string[] =>
      table.columns.flatMap(({ name, description }) => (has(word, name, description) ? name : []));
    const others = words.filter((word) => !has(word, table.name));
    if (!others.every((word) => has(word, table.description, table.publisher?.job) || columnsWith(word).length > 0)) return [];
    const rank = table.name.split('.').at(-1) === words.join(' ') ? -1 : others.length;
    return { rank, table: { ...table, matches: [...new Set(others.flatMap(columnsWith))] } };
  });
  return found.sort((a, b) => a.rank - b.rank).map(({ table }) => table);
}
