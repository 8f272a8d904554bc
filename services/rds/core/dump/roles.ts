/** Roles belong to a server, so pg_dump leaves them out. These functions move those that a database needs. */
import { quoted, quotedName } from '../../../base/sql-quote.ts';
import { ADMIN } from '../../contract.ts';

export interface Role {
  name: string;
  /** As `create role` takes them. */
  options: string;
  /** `inherits` is null unless it differs from the member's own option. */
  memberOf: { name: string; inherits: boolean | null }[];
  /** The role has settings, or rights on the whole server. Neither moves. */
  hasMore: boolean;
}

/** Gives all roles of a server as JSON. Memberships have options from Postgres 16 on, and one without both only lets the member administer. */
export const ROLES_SQL = `select coalesce(json_agg(json_build_object(
    'name', rolname,
    'options', concat_ws(' ', case when rolcanlogin then 'login' end, case when not rolinherit then 'noinherit' end, case when rolbypassrls then 'bypassrls' end,
      'connection limit ' || nullif(rolconnlimit, -1), 'valid until ' || quote_literal(rolvaliduntil)),
    'memberOf', array(select json_build_object('name', pg_get_userbyid(roleid), 'inherits', nullif((to_jsonb(m) ->> 'inherit_option')::bool, rolinherit))
      from pg_auth_members m where member = r.oid and not to_jsonb(m) @> '{"inherit_option": false, "set_option": false}'),
    'hasMore', rolsuper or rolreplication or rolcreaterole or rolcreatedb or rolconfig is not null
      or exists (select from pg_auth_members where member = r.oid and (roleid < 16384 or admin_option))
  ) order by rolname), '[]') from pg_roles r where rolname !~ '^pg_' and rolname <> '${ADMIN}'`;

/** The named roles, and all that memberships connect with them. A role that `all` lacks gets no options. */
export function neededRoles(names: Iterable<string>, all: readonly Role[]): Role[] {
  const byName = new Map(all.map((role) => [role.name, role]));
  const needed = new Set(names);
  const roles: Role[] = [];
  // The loop also visits the names that it adds.
  for (const name of needed) {
    const role = byName.get(name) ?? { name, options: '', memberOf: [], hasMore: false };
    const groups = role.memberOf.filter((group) => byName.has(group.name));
    const members = all.filter(({ memberOf }) => memberOf.some((group) => group.name === name));
    for (const other of [...groups, ...members]) needed.add(other.name);
    roles.push({ ...role, memberOf: groups });
  }
  return roles;
}

/** A script that creates the roles, except for those that exist, and grants their memberships. */
export function rolesScript(roles: readonly Role[]): string {
  const creations = roles.map(
    ({ name, options }) =>
      `do ${quoted(`begin create role ${quotedName(name)} ${options}; exception when duplicate_object then null; end`)};\n`,
  );
  const grants = roles.flatMap((role) =>
    role.memberOf.map(
      ({ name, inherits }) =>
        `grant ${quotedName(name)} to ${quotedName(role.name)}${inherits === null ? '' : ` with inherit ${inherits}`};\n`,
    ),
  );
  return [...creations, ...grants].join('');
}
