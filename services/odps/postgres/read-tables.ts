import type { DuckDBListValue, DuckDBValue } from '@duckdb/node-api';
import type { SqlSession } from '../session-contract.ts';

export interface ListedTable {
  readonly id: string | null;
  readonly name: string;
  readonly spelling: string | null;
  readonly dependsOn: readonly string[];
  readonly columns: readonly { name: string; type: string; comment: string | null; isRequired: boolean; default: string | null }[];
  readonly rows: number;
  readonly bytes: number;
  readonly owner: string | null;
  readonly comment: string | null;
  readonly isView: boolean;
  readonly isWritable: boolean;
}

type Engine = Pick<SqlSession, 'prepare'>;
type GetColumn = (column: string) => DuckDBValue;

/** What fills the emulated `pg_catalog`. */
export interface Listing {
  tables: ListedTable[];
  schemas: { name: string; owner: string | null }[];
}

/** Lists the user's tables through the SQL engine. */
export const listThrough = async (engine: Engine): Promise<Listing> => ({
  tables: await readList(engine, 'show all tables', listedTable),
  schemas: await readList(engine, 'show schemas', (get) => ({ name: String(get('name')), owner: text(get('owner')) })),
});

async function readList<Item>(engine: Engine, sql: string, itemOf: (row: GetColumn) => Item): Promise<Item[]> {
  const prepared = await engine.prepare(sql, undefined, { runsAtOnce: true });
  const items: Item[] = [];
  try {
    const { columns, rows } = await prepared.run([], new AbortController().signal);
    const indexes = new Map(columns.map(({ name }, i) => [name, i]));
    for await (const batch of rows) items.push(...batch.map((row) => itemOf((name) => row[indexes.get(name) ?? -1] ?? null)));
  } finally {
    prepared.close();
  }
  return items;
}

const text = (value: DuckDBValue | undefined): string | null => (value == null ? null : String(value));

function listedTable(get: GetColumn): ListedTable {
  const list = (name: string): readonly DuckDBValue[] => (get(name) as DuckDBListValue | null)?.items ?? [];
  const [types, comments] = [list('column_types'), list('column_comments')];
  return {
    id: text(get('id')),
    name: String(get('name')),
    spelling: text(get('spelling')),
    dependsOn: list('depends_on').map(String),
    columns: list('column_names').map((name, i) => ({
      name: String(name),
      type: String(types[i]),
      comment: text(comments[i]),
      isRequired: list('column_not_null')[i] === true,
      default: text(list('column_defaults')[i]),
    })),
    rows: Number(get('rows') ?? 0),
    bytes: Number(get('bytes') ?? 0),
    owner: text(get('owner')),
    comment: text(get('comment')),
    isView: get('is_view') === true,
    isWritable: get('is_writable') !== false,
  };
}
