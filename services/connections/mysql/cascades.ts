import { ConnectionError } from '../contract.ts';
import { backquoted } from '../core/database-names.ts';
import type { ExportTable } from '../export-table.ts';
import { hasPrivilege } from './grants.ts';
import type { MysqlLink } from './link.ts';
import { literal } from './load-rows.ts';

/** Each of these shows a table's foreign keys. */
const REVEALING_PRIVILEGES = ['INSERT', 'UPDATE', 'DELETE', 'CREATE', 'REFERENCES'];

/** @returns a table whose rows a delete would change, besides the `cleared` ones */
export async function cascadesTo(
  link: MysqlLink,
  schema: string,
  name: string,
  cleared: readonly ExportTable[],
): Promise<string | undefined> {
  if (!(await hasPrivilege(link, REVEALING_PRIVILEGES, schema)))
    throw new ConnectionError(
      'Refused',
      `the user can't see whether replacing the rows of ${name} would delete those of other tables; grant it REFERENCES on ${backquoted(schema)}.*`,
    );
  const names = cleared.map((table) => `(${literal(table.schema)}, ${literal(table.name)})`);
  const [other] = await link.query(
    `select table_name as name from information_schema.referential_constraints
     where unique_constraint_schema = ${literal(schema)} and referenced_table_name = ${literal(name)}
       and delete_rule not in ('RESTRICT', 'NO ACTION') and (constraint_schema, table_name) not in (${names.join(', ')}) limit 1`,
  );
  return other?.name ?? undefined;
}
