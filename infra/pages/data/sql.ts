/** What the data page asks the SQL service. */
import { hasCode, reasonOf } from '../../../services/base/errors.ts';
import { quoted, quotedName } from '../../../services/base/sql-quote.ts';
import type { Output } from '../../../services/lineage/contract.ts';
import { isPath } from '../../../services/lineage/core/locations.ts';
import { ODPS_SERVICE, odpsService, type QueryColumn, type QueryValue, SqlError } from '../../../services/odps/contract.ts';
import type { Viewer } from '../contract.ts';
import { type Content, html } from '../html.ts';
import { command, heading, hint, shorten, table, warning } from '../widgets.ts';

export const ROWS_MAX = 20;
const CELL_LENGTH_MAX = 200;

interface Answer {
  columns: QueryColumn[];
  rows: QueryValue[][];
  notes: string[];
}

export async function ask(
  { kuafu, cluster, signal }: Viewer,
  sql: string,
  preview: 'all-files' | 'first-files' = 'all-files',
): Promise<Answer> {
  const call = kuafu.service(odpsService, `nuwa://${cluster.name}/${ODPS_SERVICE}/`).query({ sql, preview }, { signal });
  const answer: Omit<Answer, 'notes'> = { columns: [], rows: [] };
  for await (const { body } of call) {
    answer.columns = body.columns ?? answer.columns;
    answer.rows.push(...body.rows);
  }
  return { ...answer, notes: (await call.reply).notes };
}

export const sourceOf = (location: string): string => (isPath(location) ? quoted(location) : location.split('.').map(quotedName).join('.'));

const cellOf = (value: QueryValue): Content =>
  value === null ? html`<i class="hint">null</i>` : shorten(typeof value === 'string' ? value : JSON.stringify(value), CELL_LENGTH_MAX);

export async function previewSql(viewer: Viewer, { location, partition = {} }: Output): Promise<Content> {
  const conditions = Object.entries(partition).map(([column, value]) => `${quotedName(column)} = ${quoted(value)}`);
  const source = `from ${sourceOf(location)}${conditions.length > 0 ? ` where ${conditions.join(' and ')}` : ''}`;
  const sql = `${source} limit ${ROWS_MAX}`;
  const shown = async (): Promise<Content> => {
    const { columns, rows, notes } = await ask(viewer, sql, conditions.length > 0 ? 'all-files' : 'first-files');
    const titles = columns.map(({ name, type }) => html`${name}<br><small>${type.toLowerCase()}</small>`);
    return [
      table('First rows', titles, rows.length > 0 ? rows.map((row) => row.map(cellOf)) : [[hint('No rows.')]]),
      notes.map((note) => hint(note)),
    ];
  };
  const explain = async (error: unknown): Promise<Content> => {
    if (!(error instanceof SqlError)) throw error;
    if (!hasCode(error, 'TooLarge', 'QuotaExceeded')) return warning(reasonOf(error));
    const { rows } = await ask(viewer, `describe ${source}`);
    return [
      table(
        'Columns',
        ['Column', 'Type'],
        rows.map((row) => row.slice(0, 2).map(cellOf)),
      ),
      hint('This data is too large to show rows here.'),
    ];
  };
  return [
    heading('Columns and first rows'),
    await shown().catch(explain),
    hint('In ', command('sql'), html`: <code class="command">${sql};</code>`),
  ];
}

export async function renderVersions(viewer: Viewer, name: string): Promise<Content> {
  if (isPath(name)) return undefined;
  // A view has no versions, and the preview has reported a missing table.
  const answer = await ask(viewer, `show versions ${sourceOf(name)}`).catch((error) =>
    error instanceof SqlError ? undefined : Promise.reject(error),
  );
  if (!answer?.rows.length) return undefined;
  const newest = answer.rows.toSorted((a, b) => Number(b[0]) - Number(a[0])).slice(0, ROWS_MAX);
  return [
    heading('Versions'),
    table(
      'Versions',
      answer.columns.map(({ name }) => name),
      newest.map((row) => row.map(cellOf)),
    ),
    answer.rows.length > ROWS_MAX && hint('These are the newest.'),
  ];
}
