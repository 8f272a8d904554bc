/** A relation in the SQL that is generated for a query's stages. */
export interface Rows {
  /** A table expression for `from`: a name, or a parenthesised query. */
  sql: string;
  /** Column types by index in the plan. Column 3 is named `c3`. Unused columns are omitted. */
  types: ReadonlyMap<number, string>;
}

/** SQL for a column of the relation aliased `r`. */
export const column = (index: number): string => `r.c${index}`;

export interface SelectItem {
  sql: string;
  type: string;
}

/** Builds a subquery. `columns` are keyed by their index in the plan; `source` is the rest of the query, starting with `from`. */
export function selectRows(columns: ReadonlyMap<number, SelectItem>, source: string, distinct = ''): Rows {
  const list = [...columns].map(([index, { sql }]) => (/^[a-z]+\.(c\d+)$/.exec(sql)?.[1] === `c${index}` ? sql : `${sql} as c${index}`));
  return {
    // A relation without columns gets a dummy one, since its rows can still be counted.
    sql: `(select ${distinct}${list.join(', ') || 'true as nothing'} ${source})`,
    types: new Map([...columns].map(([index, { type }]) => [index, type])),
  };
}

/** Selects from `input`, aliased `r`, and skips the subquery if it would change nothing. @param rest the clauses after the alias */
export function selectFrom(input: Rows, columns: ReadonlyMap<number, SelectItem>, rest = '', distinct = ''): Rows {
  const isSame = rest === '' && distinct === '' && columns.size > 0 && [...columns].every(([index, { sql }]) => sql === column(index));
  if (isSame) return { sql: input.sql, types: new Map([...columns].map(([index, { type }]) => [index, type])) };
  return selectRows(columns, `from ${input.sql} r${rest}`, distinct);
}

/** Lists the columns of a relation aliased `alias`, numbered from `first`. If `needed` is given, keeps only those numbers. */
export const columnsOf = ({ types }: Rows, alias: string, needed?: ReadonlySet<number>, first = 0): [number, SelectItem][] =>
  [...types]
    .filter(([index]) => !needed || needed.has(first + index))
    .map(([index, type]) => [first + index, { sql: `${alias}.c${index}`, type }]);

export const keepColumns = (rows: Rows, needed: ReadonlySet<number>): Rows => selectFrom(rows, new Map(columnsOf(rows, 'r', needed)));
