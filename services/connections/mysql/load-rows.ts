/** Loads rows with INSERT statements that DuckDB has written. LOAD DATA LOCAL is often disabled, and turns errors into warnings. */
import { createReadStream } from 'node:fs';
import { quoted } from '../../base/sql-quote.ts';
import { formatBytes } from '../../base/units.ts';
import { ConnectionError } from '../contract.ts';
import { backquoted } from '../core/database-names.ts';
import type { OutgoingColumn } from '../core/outgoing-columns.ts';
import type { MysqlLink } from './link.ts';

export const ROW_NUMBER = 'feitian_row_number';
const BLOCK_BYTES = 256 << 10;
/** The backslash comes first. */
const ESCAPES = Object.entries({ '\\': '\\\\', "'": "\\'", '\n': '\\n', '\r': '\\r', '\0': '\\0' });

/** Needs a session without NO_BACKSLASH_ESCAPES. */
export const literal = (text: string): string => `'${ESCAPES.reduce((escaped, [from, to]) => escaped.replaceAll(from, to), text)}'`;

/** The collation tells all different texts apart, also by trailing spaces. */
export const tableOptionsSql = ({ isMariaDb }: MysqlLink): string =>
  `engine InnoDB character set utf8mb4 collate ${isMariaDb ? 'utf8mb4_nopad_bin' : 'utf8mb4_0900_bin'}`;

/** Each line of the file is a row of literals, followed by a comma. */
export function fileSql(columns: readonly OutgoingColumn[], rows: string, path: string): string {
  const literals = columns.map(({ type, textSql }) => {
    const escapes = type === 'longtext' || type === 'json' ? ESCAPES : [];
    const text = escapes.reduce((sql, [from, to]) => `replace(${sql}, chr(${from.charCodeAt(0)}), ${quoted(to)})`, textSql);
    return `coalesce('${type === 'longblob' ? 'x' : ''}''' || ${text} || '''', 'null')`;
  });
  return `copy (select '(' || concat_ws(',', ${literals.join(', ')}) || '),' from ${rows}) to ${quoted(path)} (format csv, header false, quote '', escape '')`;
}

/** The server would print a float with too few digits, and MySQL would reformat JSON. */
const loadedType = (type: string): string => (type === 'float' ? 'double' : type === 'json' ? 'longtext' : type);

export async function loadRows(link: MysqlLink, loaded: string, columns: readonly OutgoingColumn[], path: string): Promise<void> {
  const definitions = columns.map(({ name, type }) => `${backquoted(name)} ${loadedType(type)}`);
  await link.query(
    `create temporary table ${loaded} (${ROW_NUMBER} bigint auto_increment primary key, ${definitions.join(', ')}) ${tableOptionsSql(link)}`,
  );
  const packetBytes = Number((await link.query('select @@max_allowed_packet as bytes'))[0]!.bytes);
  const insert = `insert into ${loaded} (${columns.map(({ name }) => backquoted(name)).join(', ')}) values `;
  let rest = '';
  for await (const block of createReadStream(path, { encoding: 'utf8', highWaterMark: BLOCK_BYTES }) as AsyncIterable<string>) {
    const end = block.lastIndexOf('\n');
    if (end < 0) {
      rest += block;
      continue;
    }
    const statement = `${insert}${rest}${block.slice(0, end)}`.slice(0, -1);
    if (Buffer.byteLength(statement) >= packetBytes - 8)
      throw new ConnectionError(
        'Refused',
        `a row is too long for the server's max_allowed_packet of ${formatBytes(packetBytes)}; raise that setting`,
      );
    await link.query(statement);
    rest = block.slice(end + 1);
  }
}
