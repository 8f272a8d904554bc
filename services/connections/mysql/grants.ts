import type { MysqlLink } from './link.ts';
import { literal } from './load-rows.ts';

const GRANT = /^GRANT (.*?) ON (?:\*|`(.*?)`)\.(?:\*|`(.*?)`) TO /;

/** Whether the user has one of the privileges on a whole database, or on its `table`. Unlike information_schema, SHOW GRANTS includes roles. */
export async function hasPrivilege({ query }: MysqlLink, privileges: readonly string[], schema: string, table?: string): Promise<boolean> {
  const conditions = (await query('show grants')).flatMap((row) => {
    const [, granted = '', pattern = '%', name] = GRANT.exec(Object.values(row)[0]!) ?? [];
    const isWanted = granted.split(', ').some((each) => each === 'ALL PRIVILEGES' || privileges.includes(each));
    const coversTable = name === undefined || name.replaceAll('``', '`').toLowerCase() === table?.toLowerCase();
    return isWanted && coversTable ? `${literal(schema)} like ${literal(pattern.replaceAll('``', '`'))}` : [];
  });
  return (await query(`select 1 from dual where ${conditions.join(' or ') || 'false'}`)).length > 0;
}
