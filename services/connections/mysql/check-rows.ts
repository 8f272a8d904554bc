/**
 * Even in strict mode, the server rounds numbers and times and drops trailing spaces. So the loaded rows (`s`) are copied to a second temporary table
 * (`c`) with the types of the target (`t`), and compared.
 */
import { ConnectionError } from '../contract.ts';
import { backquoted } from '../core/database-names.ts';
import { lostNumber } from '../core/json-numbers.ts';
import { SHOWN_CHARACTERS_MAX } from '../core/refused-value.ts';
import type { TextRow } from '../database-socket.ts';
import { type Assignment, changedValue, mergedKeys } from '../export-table.ts';
import type { MysqlLink } from './link.ts';
import { ROW_NUMBER } from './load-rows.ts';

const JSON_ROWS_AT_ONCE = 200;
const EXACT_NUMBER = /^((tiny|small|medium|big)?int|decimal|bit|year)\b/;
const FLOATING = /^(float|double)$/;
const POINT_IN_TIME = /^(date|timestamp)/;

export const columnSql = (row: string, { to }: Assignment): string => `${row}.${backquoted(to.name)}`;
export const sameKeySql = (key: readonly Assignment[]): string =>
  key.map((each) => `${columnSql('t', each)} = ${columnSql('c', each)}`).join(' and ');

const textSql = (value: string): string => `convert(${value} using utf8mb4)`;
const bytesSql = (value: string): string => `cast(${value} as binary)`;
const shownSql = (value: string): string => `left(${textSql(value)}, ${SHOWN_CHARACTERS_MAX})`;
const withoutZerosSql = (text: string): string =>
  `if(${text} regexp '[.][0-9]*$', trim(trailing '.' from trim(trailing '0' from ${text})), ${text})`;

export async function checkRows(
  link: MysqlLink,
  table: string,
  { loaded, converted }: { loaded: string; converted: string },
  assignments: readonly Assignment[],
): Promise<void> {
  const { query } = link;
  const columnsOf = (row: string): string => assignments.map((each) => columnSql(row, each)).join(', ');
  await query(
    `create temporary table ${converted} (primary key (${ROW_NUMBER})) engine InnoDB select s.${ROW_NUMBER}, ${columnsOf('t')} from ${loaded} s, ${table} t limit 0`,
  );
  await query(`insert into ${converted} select s.${ROW_NUMBER}, ${columnsOf('s')} from ${loaded} s`);
  const pairs = `${loaded} s join ${converted} c using (${ROW_NUMBER})`;
  const position = `case ${assignments.map((each, i) => `when (${isSameSql(each)}) is not true then ${i}`).join(' ')} end`;
  const [changed] = await query(`select ${ROW_NUMBER} as id, ${position} as position from ${pairs} where ${position} is not null limit 1`);
  if (changed) {
    const assignment = assignments[Number(changed.position)]!;
    const shown = `${shownSql(columnSql('s', assignment))} as given, ${shownSql(columnSql('c', assignment))} as kept`;
    throw changedValue(assignment.to, (await query(`select ${shown} from ${pairs} where ${ROW_NUMBER} = ${Number(changed.id)}`))[0]!);
  }
  for (const each of assignments) if (each.to.baseType === 'json') await checkJsonNumbers(link, pairs, each);
  const key = assignments.filter(({ isKey }) => isKey);
  if (key.length > 0) await checkKeys(link, table, converted, key);
}

/** MySQL stores a JSON number as a double unless it is an integer of 64 bits. Only one with an exponent or more than 15 digits can change. */
async function checkJsonNumbers({ query }: MysqlLink, pairs: string, assignment: Assignment): Promise<void> {
  const [given, kept] = [columnSql('s', assignment), columnSql('c', assignment)];
  for (let after: string | null | undefined = '0'; after; ) {
    const rows: TextRow[] = await query(
      `select ${ROW_NUMBER} as id, ${given} as given, ${kept} as kept from ${pairs}
       where ${ROW_NUMBER} > ${after} and ${textSql(given)} regexp '[0-9.]{16}|[0-9][eE]' order by 1 limit ${JSON_ROWS_AT_ONCE}`,
    );
    const lost = rows.map((row) => lostNumber(row.given!, row.kept!)).find(Boolean);
    if (lost)
      throw new ConnectionError(
        'Refused',
        `the column ${backquoted(assignment.to.name)} of type json would round the number ${lost.slice(0, SHOWN_CHARACTERS_MAX)}; make the number a JSON string, or cast the value to VARCHAR and use a longtext column`,
      );
    after = rows[JSON_ROWS_AT_ONCE - 1]?.id;
  }
}

function isSameSql(assignment: Assignment): string {
  const [from, to] = [assignment.from.type, assignment.to.baseType];
  const [given, kept] = [columnSql('s', assignment), columnSql('c', assignment)];
  const both = (kind: RegExp): boolean => kind.test(from) && kind.test(to);
  const sameAs = (form: (value: string) => string): string => `${bytesSql(form(given))} <=> ${bytesSql(form(kept))}`;
  if (from === 'longblob') return sameAs((value) => value);
  // MySQL reformats JSON. In MariaDB it is a longtext.
  if (to === 'json') return 'true';
  // A double(m,d) shows only d decimals, whatever it stores.
  if (both(FLOATING) && assignment.to.type.startsWith('double(')) return `${given} <=> concat(${kept}) * 1e0`;
  // The double 0.1 has no exact float, but the float prints as 0.1 again.
  if (both(FLOATING)) return `${given} <=> ${kept} * 1e0 or ${given} = concat(${kept}) * 1e0`;
  if (EXACT_NUMBER.test(from) && FLOATING.test(to))
    return [kept, `concat(${kept})`].map((value) => `${given} <=> cast(${value} as decimal(65,26))`).join(' or ');
  if (both(EXACT_NUMBER) || both(POINT_IN_TIME) || (FLOATING.test(from) && EXACT_NUMBER.test(to))) return `${given} <=> ${kept}`;
  return sameAs(/^(decimal|float|double|time|datetime)/.test(to) ? (value) => withoutZerosSql(textSql(value)) : textSql);
}

async function checkKeys({ query }: MysqlLink, table: string, converted: string, key: readonly Assignment[]): Promise<void> {
  // Without an index, the server would compare each row with all others.
  const indexes = await query(`show index from ${table}`);
  if (!indexes.some(({ Seq_in_index, Column_name }) => Seq_in_index === '1' && key.some(({ to }) => to.name === Column_name))) {
    const names = key.map(({ to }) => backquoted(to.name)).join(', ');
    throw new ConnectionError('Refused', `a merge needs an index on its key; run: alter table ${table} add unique (${names})`);
  }
  if (!key.some(({ from }) => /^(long|json|char)/.test(from.type))) return;
  const values = key.map((each) => columnSql('c', each));
  const shown = `concat_ws(', ', ${values.map(shownSql).join(', ')})`;
  const differs = key.map((each) => `${bytesSql(columnSql('t', each))} <> ${bytesSql(columnSql('c', each))}`).join(' or ');
  const [merged] = [
    ...(await query(`select min(${shown}) as given from ${converted} c group by ${values.join(', ')} having count(*) > 1 limit 1`)),
    ...(await query(`select ${shown} as given from ${converted} c join ${table} t on ${sameKeySql(key)} where ${differs} limit 1`)),
  ];
  if (merged) throw mergedKeys(key, merged);
}
