/** Row security hides rows without an error, and all of them if no policy is for the role. */
import type { PostgresLink } from './link.ts';

const TABLES_SHOWN_MAX = 5;
const ADVICE = 'To read all rows, give the role, or the owner of a view in between, the attribute BYPASSRLS.';

export const ROW_SECURITY_WARNING = `Row security applies to the source, so only the rows that its policies allow are read. ${ADVICE}`;

/** With this setting, the server refuses a query to which a policy would apply, also through a view. The relation must be readable. */
export const hasRowSecurity = async (link: PostgresLink, relation: string): Promise<boolean> =>
  !(await link.accepts('set local row_security = off', `select * from ${relation} limit 0`));

/** Names the tables that the role may read, but perhaps only in part. */
export async function rowSecurityWarnings(link: PostgresLink): Promise<string[]> {
  const tables = await link.query(
    `select oid::regclass::text as name from pg_class where relrowsecurity and row_security_active(oid)
       and has_schema_privilege(relnamespace, 'usage') and has_any_column_privilege(oid, 'select') order by 1`,
  );
  if (tables.length === 0) return [];
  const names = tables.slice(0, TABLES_SHOWN_MAX).map(({ name }) => name);
  const others = tables.length > names.length ? ` and ${tables.length - names.length} more` : '';
  return [`Row security applies to ${names.join(', ')}${others}, so jobs read only the rows that the policies allow. ${ADVICE}`];
}
