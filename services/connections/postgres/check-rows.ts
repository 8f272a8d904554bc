/** Converts loaded values to the types of the target's columns, and finds those that would change. `s` is the loaded row, and `t` the target's. */
import { hasCode } from '../../base/errors.ts';
import { quotedName } from '../../base/sql-quote.ts';
import { ConnectionError } from '../contract.ts';
import { SHOWN_CHARACTERS_MAX } from '../core/refused-value.ts';
import { type Assignment, changedValue, mergedKeys } from '../export-table.ts';
import type { PostgresLink } from './link.ts';

const NUMBER = /^(smallint|integer|bigint|numeric|real|double precision)\b/;
const POINT_IN_TIME = /^(date|timestamp with(out)? time zone)$/;
export const ZONED = 'timestamp with time zone';
/** These have a spelling of their own for the same value. */
const NORMALISING = /^(jsonb|uuid|tstz(multi)?range)(\[\])?$/;

const givenSql = ({ from }: Assignment): string => `s.${quotedName(from.name)}`;
const inUtc = (value: string, type: string): string => (type === ZONED ? `(${value} at time zone 'UTC')` : `${value}::timestamp`);

/** `isSameSql` is missing if no value can change. */
export function conversionOf(assignment: Assignment): { sql: string; isSameSql?: string } {
  const { from, to } = assignment;
  const given = givenSql(assignment);
  if (from.type === to.type) return { sql: given };
  if (NUMBER.test(to.baseType) && (NUMBER.test(from.type) || from.type.startsWith('text'))) {
    const exact = `::text::numeric${to.baseType.endsWith('[]') ? '[]' : ''}`;
    const sql = `${given}${exact}::${to.type}`;
    return { sql, isSameSql: `${sql}${exact} = ${given}${exact}` };
  }
  if (POINT_IN_TIME.test(from.type) && POINT_IN_TIME.test(to.baseType)) {
    const utc = inUtc(given, from.type);
    const sql = `(${utc}${to.baseType === ZONED ? " at time zone 'UTC'" : ''})::${to.type}`;
    return { sql, isSameSql: `${inUtc(sql, to.baseType)} = ${utc}` };
  }
  const sql = `${given}::text::${to.type}`;
  // A cast to text and the printed form differ for some types, such as char(n) and inet.
  const spellings = [`${sql}::text`, `format('%s', ${sql})`, ...(to.baseType === 'character[]' ? [`${sql}::text[]::text`] : [])];
  return NORMALISING.test(to.baseType) ? { sql } : { sql, isSameSql: `${given}::text collate "C" in (${spellings.join(', ')})` };
}

const keySql = (key: Assignment): string => `${conversionOf(key).sql}${key.to.collation ? ` collate ${key.to.collation}` : ''}`;

export const sameKeySql = (key: readonly Assignment[]): string =>
  key.map((each) => `t.${quotedName(each.to.name)} = ${keySql(each)}`).join(' and ');

export async function checkRows(link: PostgresLink, table: string, staged: string, assignments: readonly Assignment[]): Promise<void> {
  for (const assignment of assignments) await checkValues(link, staged, assignment);
  const key = assignments.filter(({ isKey }) => isKey);
  if (!key.some(({ from }) => /^(text|json)/.test(from.type))) return;
  const shown = `left(concat_ws(', ', ${key.map(givenSql).join(', ')}), ${SHOWN_CHARACTERS_MAX})`;
  const differences = key
    .filter(({ to }) => to.collation)
    .map((each) => `t.${quotedName(each.to.name)}::text collate "C" <> ${conversionOf(each).sql}::text`);
  const [merged] = await link.query(
    `select min(${shown}) as given from ${staged} group by ${key.map(keySql).join(', ')} having count(*) > 1
     union all select ${shown} from ${staged} join ${table} t on ${sameKeySql(key)} where ${differences.join(' or ') || 'false'} limit 1`,
  );
  if (merged) throw mergedKeys(key, merged);
}

async function checkValues(link: PostgresLink, staged: string, assignment: Assignment): Promise<void> {
  const { to } = assignment;
  const given = givenSql(assignment);
  const { sql, isSameSql = `${sql} is not null` } = conversionOf(assignment);
  if (sql === given) return;
  const shown = `left(${given}::text, ${SHOWN_CHARACTERS_MAX}) as given, left(${sql}::text, ${SHOWN_CHARACTERS_MAX}) as kept`;
  const [changed] = await link
    .query(`select ${shown} from ${staged} where ${given} is not null and not (${isSameSql}) limit 1`)
    .catch((error) => {
      if (!hasCode(error, 'Refused')) throw error;
      throw new ConnectionError('Refused', `a value does not fit the column ${quotedName(to.name)} of type ${to.type}. ${error.reason}`);
    });
  if (changed) throw changedValue(to, changed);
}
