/** All databases of a node run as one user of the operating system. So whoever can make Postgres load a file as code can read them all. */

const LOADS_CODE = /librar|provider|destdir|plugin|allow_system_table_mods/;
/** Modules that come with Postgres, and whose parameters run no code. */
const SAFE_MODULES = ['auto_explain', 'pg_prewarm', 'pg_stat_statements', 'pg_trgm', 'plpgsql'];
/** The scripts of other extensions run as the superuser, and may call a function that the owner has planted. */
const SAFE_EXTENSIONS: readonly unknown[] = ['vector', 'pg_stat_statements'];

function isPrivilegedParameter(name: string, value: unknown): boolean {
  if (value === null) return false;
  if (name.includes('.')) return !SAFE_MODULES.includes(name.split('.')[0]!);
  const modules = String(value).split(/ *, */);
  return LOADS_CODE.test(name) && !modules.every((each) => each === '' || SAFE_MODULES.includes(each));
}

/** Whether the unvalidated input of a workflow could run code on a node. A user with `replication` can name any file as the plugin of a slot. */
export function needsAdministrator(input: unknown): boolean {
  const { parameters, users, extensions } = (input ?? {}) as { parameters?: object; users?: object; extensions?: object };
  return (
    Object.entries(parameters ?? {}).some(([name, value]) => isPrivilegedParameter(name, value)) ||
    Object.values(extensions ?? {}).some((name) => !SAFE_EXTENSIONS.includes(name)) ||
    Object.values(users ?? {}).includes('replication')
  );
}
