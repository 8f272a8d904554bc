import { ConnectionError } from '../contract.ts';
import { backquoted } from '../core/database-names.ts';
import type { MysqlLink } from './link.ts';
import { literal } from './load-rows.ts';

/** A privilege that shows a table's foreign keys, on all databases or on those that match a pattern. */
const REVEALING_GRANT =
  /^GRANT (?:[A-Z_ ]+, )*(?:ALL PRIVILEGES|INSERT|UPDATE|DELETE|CREATE|REFERENCES)(?:, [A-Z_ ]+)* ON (?:\*|`(.*?)`)\.\* TO /;

/** @returns another table whose rows a delete would change */
export async function cascadesTo(link: MysqlLink, schema: string, name: string): Promise<string | undefined> {
  if (!(await seesForeignKeys(link, schema)))
    throw new ConnectionError(
      'Refused',
      `the user can't see whether replacing the rows of ${name} would delete those of other tables; grant it REFERENCES on ${backquoted(schema)}.*`,
    );
  const [other] = await link.query(
    `select table_name as name from information_schema.referential_constraints
     where unique_constraint_schema = ${literal(schema)} and referenced_table_name = ${literal(name)}
       and delete_rule not in ('RESTRICT', 'NO ACTION') and (constraint_schema, table_name) <> (${literal(schema)}, ${literal(name)}) limit 1`,
  );
  return other?.name ?? undefined;
}

/** Unlike information_schema, SHOW GRANTS includes the user's roles. */
async function seesForeignKeys({ query }: MysqlLink, schema: string): Promise<boolean> {
  const conditions = (await query('show grants')).flatMap((row) => {
    const [grant, pattern = '%'] = REVEALING_GRANT.exec(Object.values(row)[0]!) ?? [];
    return grant ? `${literal(schema)} like ${literal(pattern.replaceAll('``', '`'))}` : [];
  });
  return (await query(`select 1 from dual where ${conditions.join(' or ') || 'false'}`)).length > 0;
}
