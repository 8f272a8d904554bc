/** Finds the columns that a mirror's `types` and `invalid` name. */
import type { ColumnChoice } from '../mirror-contract.ts';
import { nameOf } from './choose-tables.ts';
import { DECIMAL_DIGITS_MAX, TIMESTAMPTZ } from './incoming-columns.ts';
import { hasWildcard, matching } from './name-patterns.ts';

/** DuckDB's types by their names in `types`. `float` is left out, because it has 4 bytes in DuckDB and 8 in Postgres. */
const TYPES = new Map(
  Object.entries({
    boolean: 'BOOLEAN',
    smallint: 'SMALLINT',
    int: 'INTEGER',
    integer: 'INTEGER',
    bigint: 'BIGINT',
    double: 'DOUBLE',
    text: 'VARCHAR',
    varchar: 'VARCHAR',
    date: 'DATE',
    time: 'TIME',
    timestamp: 'TIMESTAMP',
    timestamptz: TIMESTAMPTZ,
    interval: 'INTERVAL',
    uuid: 'UUID',
    json: 'JSON',
  }),
);

export const TYPE_PROBLEM = `must be a decimal of up to ${DECIMAL_DIGITS_MAX} digits, such as "decimal(18,6)", or one of ${[...TYPES.keys()].join(', ')}; for an array, add []`;

/** @returns the type as DuckDB spells it, or undefined if `types` can't set it */
export function parseCopyType(text: string): string | undefined {
  const name = text.trim().toLowerCase();
  const item = name.replace(/\[\]$/, '');
  const type = TYPES.get(item) ?? parseDecimal(item);
  return type && type + name.slice(item.length);
}

function parseDecimal(name: string): string | undefined {
  const found = /^(?:decimal|numeric) *\( *(\d+) *(?:, *(\d+) *)?\)$/.exec(name);
  if (!found) return undefined;
  const digits = Number(found[1]);
  const scale = Number(found[2] ?? 0);
  return digits >= 1 && digits <= DECIMAL_DIGITS_MAX && scale <= digits ? `DECIMAL(${digits},${scale})` : undefined;
}

interface Table {
  schema: string;
  name: string;
  columns: readonly { name: string }[];
}

export interface ColumnSettings {
  /** The DuckDB type that `types` sets, such as `DECIMAL(18,6)` or `INTERVAL[]`. */
  typeOf(table: Omit<Table, 'columns'>, column: string): string | undefined;
  nullsInvalid(table: Omit<Table, 'columns'>, column: string): boolean;
  problems: string[];
  warnings: string[];
}

/**
 * The order of the entries has no meaning, because not every client keeps it. An entry without a `*` overrides those with one.
 * @param tables all that the mirror copies, with their names at the source
 */
export function columnSettings(tables: readonly Table[], { types = {}, invalid = [] }: ColumnChoice): ColumnSettings {
  const paths = tables.flatMap(({ schema, name, columns }) => columns.map((column) => [schema, name, column.name]));
  const warnings: string[] = [];
  const columnsOf = (field: string, pattern: string): string[] => {
    const found = matching(pattern, paths, (path) => path);
    if (found.length === 0)
      warnings.push(`"${field}" has ${pattern}, which matches no copied column; write its new name if it was renamed, or remove the entry`);
    return found.map((path) => JSON.stringify(path));
  };
  const patternsById = new Map<string, string[]>();
  for (const pattern of Object.keys(types))
    for (const id of columnsOf('types', pattern)) patternsById.set(id, [...(patternsById.get(id) ?? []), pattern]);
  const nulled = new Set(invalid.flatMap((pattern) => columnsOf('invalid', pattern)));

  const idOf = ({ schema, name }: Omit<Table, 'columns'>, column: string): string => JSON.stringify([schema, name, column]);
  const patternsOf = (table: Omit<Table, 'columns'>, column: string): string[] => {
    const patterns = patternsById.get(idOf(table, column)) ?? [];
    const exact = patterns.filter((pattern) => !hasWildcard(pattern));
    return exact.length > 0 ? exact : patterns;
  };
  const problems = tables.flatMap((table) =>
    table.columns.flatMap(({ name }) => {
      const patterns = patternsOf(table, name);
      if (new Set(patterns.map((pattern) => types[pattern])).size <= 1) return [];
      return `"types" gives ${nameOf(table)}.${name} different types in ${patterns.join(' and ')}; name it in exactly one entry without a *`;
    }),
  );
  return {
    typeOf: (table, column) => patternsOf(table, column).map((pattern) => types[pattern])[0],
    nullsInvalid: (table, column) => nulled.has(idOf(table, column)),
    problems,
    warnings,
  };
}
