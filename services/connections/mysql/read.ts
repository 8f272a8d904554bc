import type { Writable } from 'node:stream';
import { ConnectionError } from '../contract.ts';
import { backquoted, parseTableName, subquerySql, tableSql } from '../core/database-names.ts';
import { checkColumnNames, type IncomingColumn, numbersAsTextNotes, TIMESTAMPTZ } from '../core/incoming-columns.ts';
import { type CursorStep, horizonOfCopy, sinceColumn, sinceFilterSql, stepCursor } from '../core/since-cursor.ts';
import type { DatabaseSource, Part, Snapshot, Workspace } from '../database-contract.ts';
import { sourceIdentity } from '../source-identity.ts';
import { streamRows, writeRows } from '../stream-rows.ts';
import { describeColumns } from './columns.ts';
import { findHorizon } from './horizon.ts';
import type { MysqlLink } from './link.ts';

const BLOCK_BYTES = 64 << 10;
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
  const rows = `select ${columns.map(({ selectSql }) => selectSql).join(', ')} from ${relation} where ${index === 0 ? filter : 'false'}`;
  await streamRows(columns, workspace, (pipe) => sendCsv(link, rows, columns, pipe), use);
  const loss = (await link.query('show warnings')).find(({ Code }) => LOSS_WARNINGS.includes(Code!));
  if (loss) throw new ConnectionError('Refused', `the database has not sent the exact result: ${loss.Message}`);
}

/** Latin-1 maps bytes to characters one to one, so UTF-8 passes without being decoded. */
async function sendCsv(link: MysqlLink, sql: string, columns: readonly IncomingColumn[], pipe: Writable): Promise<void> {
  const formats = columns.map(({ type }): ((value: Buffer) => string) => {
    if (type === 'BLOB') return (value) => `\\x${value.toString('hex')}`;
    if (type === 'VARCHAR' || type === 'JSON') return (value) => `"${value.toString('latin1').replaceAll('"', '""')}"`;
    const zone = type === TIMESTAMPTZ ? '+00' : '';
    return (value) => value.toString('latin1') + zone;
  });
  let block = '';
  const flush = (): void => {
    writeRows(pipe, Buffer.from(block, 'latin1'), link);
    block = '';
  };
  await link.stream(sql, (row) => {
    block += `${row.map((value, i) => (value === null ? '' : formats[i]!(value))).join(',')}\n`;
    if (block.length >= BLOCK_BYTES) flush();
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
