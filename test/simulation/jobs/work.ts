/** What a user wants done, drawn from a seed, and the job document for it. */
import { compute, type Load, type Table } from '../../helpers/month/model.ts';
import type { JobShape } from '../../helpers/month/scenario.ts';
import type { Agenda } from './agenda.ts';

/** The tables, which are also the names of the tasks that write them. `totals` is made from its own rows, so its writers conflict. */
export const MODES = { whole: 'replace', totals: 'replace', keyed: 'key', log: 'append', days: 'partition' } as const;
export type TableName = keyof typeof MODES;
export const TABLES = Object.keys(MODES) as TableName[];

export interface Work {
  /** The ids of its workflows begin with it. */
  id: string;
  date: string;
  tables: TableName[];
  input: Table;
  /** Its loads need helper tasks, and `whole` gets only its difference. */
  isLarge: boolean;
  /** Its program fails until the job is retried. */
  brokenTask: string | undefined;
  document: object;
}

const COLUMNS = { id: 'INTEGER', v: 'INTEGER' };
const DATES = ['2026-01-01', '2026-01-02', '2026-01-03'];

export const shapeOf = (table: TableName): JobShape => ({ reads: 'files', sides: ['inside'], mode: MODES[table] });

/** What the program of a task gives. @param own the rows of `totals` that it has read */
export function loadOf({ date, input }: Pick<Work, 'date' | 'input'>, table: TableName, own: Table['rows']): Load {
  const count = Number(own.find(({ id }) => id === 0)?.v ?? 0) / 2;
  const rows = table === 'totals' ? [{ id: 0, v: count + 1 }] : input.rows;
  return compute(shapeOf(table), {}, date, { columns: COLUMNS, rows });
}

export function drawWork({ chance, oneOf, random }: Agenda, id: string): Work {
  const date = oneOf(...DATES);
  const tables = [...new Set(Array.from({ length: oneOf(1, 1, 2, 3) }, () => oneOf(...TABLES)))];
  // Few different inputs, so that some loads change nothing.
  const rows = [1, 2, 3, 4].slice(random.int(2), 3 + random.int(2)).map((key) => ({ id: key, v: key === 2 ? random.int(2) : key }));
  const run = { command: ['program'] };
  const destinations = { whole: {}, totals: {}, keyed: { key: ['id'] }, log: { append: true }, days: { partition: { day: date } } };

  const tasks: Record<string, object> = {};
  for (const [i, table] of tables.entries()) {
    const instances = chance(0.01) ? 201 : oneOf(1, 1, 2);
    const program = table === 'whole' ? { run: { sql: 'select 1 as id' } } : { run: { ...run, stdout: 'csv' }, instances };
    const gang = table !== 'whole' && instances === 2 && chance(0.2) && { gang: true };
    tasks[table] = {
      ...program,
      ...gang,
      ...(i > 0 && chance(0.5) && { needs: [tables[i - 1]] }),
      output: { table, ...destinations[table] },
    };
  }
  const reader = chance(0.25) ? tables.find((table) => table !== 'whole') : undefined;
  if (reader) tasks.source = { run, instances: oneOf(1, 2) };
  if (chance(0.2)) tasks.notify = { run, instances: 1, when: 'published' };
  const brokenTask = chance(0.2) ? oneOf(...Object.keys(tasks)) : undefined;
  if (chance(0.2)) tasks.alert = { run, instances: 1, when: 'failed' };

  const pipes = reader && {
    pipes: [{ source: { accessPoint: 'source:output' }, destination: { accessPoint: `${reader}:input` }, shuffle: 'hash' }],
  };
  const document = { name: 'nightly', date, tasks, ...pipes, ...(chance(0.05) && { timeout: '20s' }) };
  return { id, date, tables, input: { columns: COLUMNS, rows }, isLarge: chance(0.25), brokenTask, document };
}
