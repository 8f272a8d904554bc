/** What a table must hold. Each run computes all rows from its whole input: the model has no cursor, marker or cache. */
import type { Edit, JobShape, Side } from './scenario.ts';

export type Row = Record<string, number | string | null>;

export interface Table {
  /** The type of each column. */
  columns: Record<string, string>;
  rows: Row[];
  /** A job has created it. */
  isOfJob?: boolean;
}

/** The edits that a job's document has at present. */
export type Code = Partial<Record<Edit | 'newColumns' | 'migration', boolean>> & { cleared?: Record<string, string> };

export interface Load extends Table {
  /** The day of a partition, or the batches of an append. */
  replaces: string[];
}

/** The model knows only how the long texts of a replaced table begin, since all of them don't fit into a statement. */
export const hasCutTexts = ({ isLarge, mode }: JobShape): boolean => isLarge === true && mode === 'replace';
export const CUT_TEXT_LENGTH = 8;

export const factorOf = ({ parameter }: Code) => (parameter ? 3 : 2);
export const offsetOf = ({ query }: Code) => (query ? 1000 : 0);
export const typeOf = ({ type }: Code) => (type ? 'BIGINT' : 'INTEGER');
/** The labels of even and odd ids. An edit adds one, removes one, and moves the third. */
export const labelsOf = ({ labels }: Code): string[] => (labels ? ['c', 'a'] : ['a', 'b']);
export const enumOf = (labels: readonly string[]): string => `ENUM(${labels.map((label) => `'${label}'`).join(', ')})`;
const labelsIn = ({ columns }: Table): string[] => columns.label?.match(/[a-z]/g) ?? [];
/** Whether `table` has an enum that lacks a label of these rows. */
export function lacksLabel(table: Table, rows: readonly Row[]): boolean {
  const labels = labelsIn(table);
  return labels.length > 0 && rows.some(({ label }) => !labels.includes(String(label)));
}
/** An append happens once for each date, name and parameters. Its query writes them into each row. */
export const batchOf = (date: string, code: Code, factor: number | string = factorOf(code)) =>
  `${date} ${code.jobName ? 'b' : 'a'} ${factor}`;

/** What a job reads of an earlier job's table: a total for each id, of one partition if there are any. */
export function totalsOf({ rows }: Table, date: string): Table {
  const totals = new Map<Row[string], number>();
  for (const { id, v, day = date } of rows) if (day === date) totals.set(id!, (totals.get(id!) ?? 0) + Number(v));
  return { columns: { id: 'INTEGER', v: 'INTEGER' }, rows: [...totals].map(([id, v]) => ({ id, v })) };
}

export function compute({ mode, hasEnum }: JobShape, code: Code, date: string, input: Table): Load {
  const columns = {
    ...input.columns,
    v: typeOf(code),
    ...(!code.column && { w: 'INTEGER' }),
    ...(hasEnum && { label: enumOf(labelsOf(code)) }),
    ...(mode === 'append' && { batch: 'VARCHAR' }),
    ...(mode === 'partition' && { day: 'DATE' }),
  };
  const batch = batchOf(date, code);
  const rows = input.rows.map((row) => {
    const v = row.v === null ? null : Number(row.v) * factorOf(code) + offsetOf(code);
    const label = labelsOf(code)[Math.abs(Number(row.id)) % 2]!;
    return { ...row, v, w: Number(row.id) + 1, label, batch, day: date };
  });
  return { ...withColumns({ columns, rows }, columns), replaces: [date, batch] };
}

export const withColumns = ({ rows, isOfJob }: Table, columns: Table['columns']): Table => ({
  ...(isOfJob && { isOfJob }),
  columns,
  rows: rows.map((row) => Object.fromEntries(Object.keys(columns).map((name) => [name, row[name] ?? null]))),
});

export const followsProgram = ({ mode, replacesColumns }: JobShape, side: Side, table: Table) =>
  mode === 'replace' && side === 'inside' && (table.isOfJob || replacesColumns);

export const isReplacedBy = ({ replaces }: Load, { day, batch }: Row) => replaces.includes(String(day ?? batch));

/** What a rebuild begins with. A job's table may lose the labels that its rows no longer have. */
export const emptied = (table: Table, { columns: { label } }: Load): Table => ({
  ...table,
  columns: { ...table.columns, ...(table.isOfJob && label && { label }) },
  rows: [],
});

export function write(shape: JobShape, side: Side, table: Table | undefined, load: Load): Table {
  if (!table || followsProgram(shape, side, table)) return { columns: load.columns, rows: load.rows, isOfJob: true };
  const { mode } = shape;
  const find = ({ rows }: Table, { id }: Row) => rows.find((row) => row.id === id);
  const kept = table.rows.filter((row) => mode !== 'replace' && !(mode === 'key' ? find(load, row) : isReplacedBy(load, row)));
  // An outside merge keeps the columns that its rows lack.
  const added = mode === 'key' && side === 'outside' ? load.rows.map((row) => ({ ...find(table, row), ...row })) : load.rows;
  const columns = { ...load.columns, ...table.columns };
  if (shape.hasEnum && table.isOfJob && added.length > 0) columns.label = enumOf([...new Set([...labelsIn(load), ...labelsIn(table)])]);
  return withColumns({ ...table, rows: [...kept, ...added] }, columns);
}

/** Rows as text, whatever their order and that of their columns. */
export const linesOf = (rows: readonly Row[]): string[] =>
  rows
    .map((row) =>
      Object.entries(row)
        .map(([name, value]) => `${name}=${value}`)
        .sort()
        .join(' '),
    )
    .sort();
