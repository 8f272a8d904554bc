import { ConnectionError } from '../contract.ts';
import { backquoted, parseTableName, subquerySql, tableSql } from '../core/database-names.ts';
import { checkColumnNames, type IncomingColumn, isText, numbersAsTextNotes, selectListSql, TIMESTAMPTZ } from '../core/incoming-columns.ts';
import { type CursorStep, horizonOfCopy, sinceColumn, sinceFilterSql, stepCursor } from '../core/since-cursor.ts';
import type { DatabaseSource, Part, Snapshot, Workspace } from '../database-contract.ts';
import { sourceIdentity } from '../source-identity.ts';
import { streamRows, type WriteRows } from '../stream-rows.ts';
import { describeColumns } from './columns.ts';
import { findHorizon } from './horizon.ts';
import type { MysqlLink } from './link.ts';

const BLOCK_BYTES = 64 << 10;
const ESCAPES: Record<string, string> = { '\\': '\\\\', '\t': '\\t', '\n': '\\n', '\r': '\\r' };
/** The server only warns when it cuts a group_concat off, turns a long result into null, stops early, or can't convert a character. */
const LOSS_WARNINGS = ['1260', '1301', '1931', '1977'];

export interface MysqlSnapshot extends Snapshot {
  relation: string;
  filter: string;
}

export async function beginRead(link: MysqlLink, source: DatabaseSource, cursor: string | undefined): Promise<MysqlSnapshot> {
  const relation = source.table === undefined ? subquerySql(source.query!) : tableSql(parseTableName(source.table), backquoted);
  await link.query('set session transaction isolation level repeatable read');
  const horizon = source.since === undefined ? undefined : await findHorizon(link);
  await link.query('start transaction with consistent snapshot, read only');
  // A query that parses on its own can't close the parentheses around it.
  if (source.query !== undefined) await link.parse(source.query);
  const columns = await describeColumns(link, relation);
  checkColumnNames(columns);
  const notes = numbersAsTextNotes(columns);
  const whole = { relation, filter: 'true', isIncremental: false, notes };
  if (!horizon) return whole;

  const column = sinceColumn(columns, source.since!);
  const known = horizon.isCopy ? horizonOfCopy(horizon, await latestMs(link, relation, column)) : horizon;
  const step = stepCursor(cursor, await sourceIdentity(link.url, source, columns), known, column, source.overlapMs);
  notes.push(...step.notes);
  return { ...whole, cursor: step.cursor, ...(step.from && { isIncremental: true, filter: sinceFilterSql(column, fromSql(step)) }) };
}

export async function readPart(
  link: MysqlLink,
  { relation, filter }: MysqlSnapshot,
  { index }: Part,
  workspace: Workspace,
  use: (query: string) => Promise<unknown>,
): Promise<void> {
  const columns = await describeColumns(link, relation);
  const rows = `select ${selectListSql(columns)} from ${relation} where ${index === 0 ? filter : 'false'}`;
  await streamRows(columns, workspace, (write) => sendRows(link, rows, columns, write), use);
  const loss = (await link.query('show warnings')).find(({ Code }) => LOSS_WARNINGS.includes(Code!));
  if (loss) throw new ConnectionError('Refused', `the database has not sent the exact result: ${loss.Message}`);
}

/** Latin-1 maps bytes to characters one to one, so UTF-8 passes without being decoded. */
async function sendRows(link: MysqlLink, sql: string, columns: readonly IncomingColumn[], write: WriteRows): Promise<void> {
  const formats = columns.map((column): ((value: Buffer) => string) => {
    if (column.type === 'BLOB') return (value) => value.toString('hex');
    if (isText(column)) return (value) => value.toString('latin1').replace(/[\\\t\n\r]/g, (character) => ESCAPES[character]!);
    const zone = column.type === TIMESTAMPTZ ? '+00' : '';
    return (value) => value.toString('latin1') + zone;
  });
  let block = '';
  const flush = (): void => {
    write(Buffer.from(block, 'latin1'), link);
    block = '';
  };
  await link.stream(sql, (row) => {
    const line = `${row.map((value, i) => (value === null ? '\\N' : formats[i]!(value))).join('\t')}\n`;
    if (block.length + line.length > BLOCK_BYTES) flush();
    block += line;
  });
  flush();
}

/** Local time can go back, so the offset of the next day counts too. */
function fromSql({ from, mayBeLocal }: CursorStep): string {
  const utc = `timestamp '${from}'`;
  const local = (time: string): string => `convert_tz(${time}, '+00:00', @@global.time_zone)`;
  return mayBeLocal ? `least(${utc}, ${local(utc)}, ${local(`${utc} + interval 1 day`)} - interval 1 day)` : utc;
}

async function latestMs(link: MysqlLink, relation: string, { selectSql }: IncomingColumn): Promise<number | undefined> {
  const [row] = await link.query(
    `select floor(1000 * unix_timestamp(max(${selectSql}))) as ms from ${relation} where ${selectSql} <= now(6)`,
  );
  return row!.ms === null ? undefined : Number(row!.ms);
}
