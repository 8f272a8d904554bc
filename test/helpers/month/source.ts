/** The input of a job that no other job feeds. Each change is made to the real source and to its model. */
import { createHash } from 'node:crypto';
import { CUT_TEXT_LENGTH, hasCutTexts, type Table } from './model.ts';
import { type JobShape, STEADY_ID } from './scenario.ts';
import type { Servers } from './servers.ts';

type Values = Map<number, number | null>;

const valuesOf = (ids: number[], base: number): Values => new Map(ids.map((id) => [id, base + id]));
const change = (values: Values, id: number, v: number | null | undefined) => (v === undefined ? values.delete(id) : values.set(id, v));
const COLUMNS = { id: 'INTEGER', v: 'INTEGER' };

export interface Source {
  read(date: string): Promise<Table>;
  setRow(date: string, id: number, v: number | null | undefined): Promise<unknown>;
  /** How often its files were changed. */
  writes?(): number;
  toggle?(what: 'sourceColumn' | 'sourceView'): Promise<unknown>;
  /** Renames the column of the table's values. The view keeps its name for them. */
  renameValues?(name: string): Promise<unknown>;
}

/** Days share some of their keys. */
export function fileSource({ put }: Servers, directory: string): Source {
  const days = new Map<string, Values>();
  const save = (date: string) => put(`/${directory}/${date}.csv`, ['id,v', ...days.get(date)!, ''].join('\n'));
  async function open(date: string) {
    const day = Date.parse(date) / 86_400_000;
    if (!days.has(date)) {
      days.set(date, valuesOf([days.size % STEADY_ID, (days.size + 1) % STEADY_ID, STEADY_ID], day % 100));
      await save(date);
    }
    return days.get(date)!;
  }
  let writes = 0;
  return {
    writes: () => writes,
    read: async (date) => ({ columns: COLUMNS, rows: [...(await open(date))].map(([id, v]) => ({ id, v })) }),
    async setRow(date, id, v) {
      writes++;
      change(await open(date), id, v);
      await save(date);
    },
  };
}

/** Together these exceed the size from which a file gets a deletion vector, or a replaced table is compared, also when they are compressed. */
const longRowsOf = ({ mode }: JobShape) =>
  Array.from({ length: 32 }, (_, i) => ({
    id: -1 - i,
    v: i,
    text: createHash('shake128', { outputLength: mode === 'replace' ? 210_000 : 10_000 })
      .update(String(i))
      .digest('base64url'),
  }));

export async function databaseSource({ postgres }: Servers, schema: string, shape: JobShape): Promise<Source> {
  const { isLarge } = shape;
  const values = valuesOf([0, 1, 2, 3, STEADY_ID, STEADY_ID + 1], 10);
  const longRows = isLarge ? longRowsOf(shape) : [];
  const shownRows = longRows.map((row) => ({ ...row, text: hasCutTexts(shape) ? row.text.slice(0, CUT_TEXT_LENGTH) : row.text }));
  const has = { sourceColumn: false, sourceView: false };
  let valueColumn = 'v';
  const lastId = () => STEADY_ID + Number(has.sourceView);
  const view = () =>
    `create or replace view ${schema}.shown as select id, ${valueColumn} as v, ${isLarge ? 'text,' : ''} updated_at ${has.sourceColumn ? ', -id as tag' : ''}
     from ${schema}.source where id <= ${lastId()}`;
  await postgres(`create table ${schema}.source (id int primary key, v int, updated_at timestamptz default now() - interval '2 days', text text);
    insert into ${schema}.source values ${[...values].map((row) => `(${row})`)}; ${view()}`);
  for (const { id, v, text } of longRows) await postgres(`insert into ${schema}.source values (${id}, ${v}, '2020-01-01', '${text}')`);
  return {
    read: async () => ({
      columns: { ...COLUMNS, ...(isLarge && { text: 'VARCHAR' }), ...(has.sourceColumn && { tag: 'INTEGER' }) },
      rows: [...[...values].map(([id, v]) => ({ id, v })), ...shownRows]
        .filter(({ id }) => id <= lastId())
        .map((row) => ({ ...row, tag: -row.id })),
    }),
    setRow(_date, id, v) {
      change(values, id, v);
      const insert = v === undefined ? '' : `insert into ${schema}.source values (${id}, ${v}, now())`;
      return postgres(`delete from ${schema}.source where id = ${id}; ${insert}`);
    },
    async renameValues(name) {
      await postgres(`alter table ${schema}.source rename ${valueColumn} to ${name}`);
      valueColumn = name;
    },
    toggle(what) {
      has[what] = !has[what];
      return postgres(`${what === 'sourceColumn' ? `drop view ${schema}.shown;` : ''} ${view()}`);
    },
  };
}
