/**
 * What decides which rows a source shows. No catalogue tells an ordinary user what a query uses. So each table, view and function counts whose name
 * occurs in the query or in a definition that counts. One too many costs only a full read when it changes.
 */
import { ignoreCodes } from '../../base/errors.ts';
import { backquoted, tableSql } from '../core/database-names.ts';
import type { TextRow } from '../database-socket.ts';
import type { SourceFacts } from '../source-identity.ts';
import type { MysqlLink } from './link.ts';
import { zoneRulesSql } from './timestamps.ts';

export interface Dependency {
  schema: string;
  name: string;
  kind: 'table' | 'view' | 'function';
  /** Empty for a table, and if the user may not see it. */
  definition: string;
  /** When a table or function was last defined. */
  defined: string | null;
}

/** Means the same in every sql_mode. */
const textSql = (text: string): string => `_utf8mb4 x'${Buffer.from(text).toString('hex')}'`;

export async function findDependencies(link: MysqlLink, relation: string): Promise<Dependency[]> {
  const schemas = (await link.query('show databases')).map(({ Database }) => Database!);
  const found = new Map<string, Dependency>();
  const texts = [{ schema: link.url.database, definition: relation }];
  for (const { schema: own, definition } of texts)
    for (const schema of schemas.filter((each) => each.toLowerCase() === own.toLowerCase() || mentions(definition, each)))
      for (const { name, kind } of await listObjects(link, schema)) {
        const id = JSON.stringify([schema, name, kind]);
        if (found.has(id) || !mentions(definition, name!)) continue;
        const dependency = await describeObject(link, schema, name!, kind as Dependency['kind']);
        found.set(id, dependency);
        if (dependency.definition) texts.push(dependency);
      }
  return [...found.keys()].sort().map((id) => found.get(id)!);
}

function mentions(text: string, name: string): boolean {
  const words = (each: string): string => ` ${each} `.toLowerCase().replace(/[^\w$\x80-\uffff]+/g, ' ');
  return words(text).includes(words(name));
}

const listObjects = (link: MysqlLink, schema: string): Promise<TextRow[]> =>
  link.query(
    `select cast(table_name as binary) as name, if(table_type = 'VIEW', 'view', 'table') as kind
     from information_schema.tables where table_schema = ${textSql(schema)}
     union all select cast(routine_name as binary), 'function' from information_schema.routines where routine_schema = ${textSql(schema)}`,
  );

async function describeObject(link: MysqlLink, schema: string, name: string, kind: Dependency['kind']): Promise<Dependency> {
  const [columns, catalogue, prefix] = {
    table: ['create_time as defined', 'tables', 'table'],
    view: ['view_definition as definition', 'views', 'table'],
    function: ['routine_definition as definition, last_altered as defined', 'routines', 'routine'],
  }[kind];
  const [row] = await link.query(
    `select ${columns} from information_schema.${catalogue} where ${prefix}_schema = ${textSql(schema)} and ${prefix}_name = ${textSql(name)}`,
  );
  return { schema, name, kind, definition: row?.definition ?? '', defined: row?.defined ?? null };
}

export async function findFacts(link: MysqlLink, dependencies: readonly Dependency[]): Promise<SourceFacts> {
  const tables = dependencies.filter(({ kind }) => kind === 'table');
  const ids = await Promise.all(tables.map((table) => storageIds(link, table)));
  return {
    tables: [tables, ids],
    labels: await Promise.all(tables.map((table) => findLabels(link, table))),
    privileges: ids.includes(undefined),
    definitions: dependencies.filter(({ kind }) => kind !== 'table'),
    settings: await link.query(`select ${zoneRulesSql} as zone`),
  };
}

/** The server can respell a label without rewriting the table. */
const findLabels = (link: MysqlLink, { schema, name }: Dependency): Promise<TextRow[]> =>
  link.query(
    `select column_type from information_schema.columns
     where table_schema = ${textSql(schema)} and table_name = ${textSql(name)} and data_type in ('enum', 'set') order by ordinal_position`,
  );

/** The ids of a table or its partitions, which a truncation changes too. Undefined without the PROCESS privilege. */
function storageIds(link: MysqlLink, { schema, name }: Dependency): Promise<TextRow[] | undefined> {
  // InnoDB has the names of the files, where other characters are codes that begin with @.
  const pattern = [schema, name].map((part) => part.replace(/\W/gu, '@%').toLowerCase()).join('/');
  return link
    .query(
      `select name, table_id from information_schema.${link.isMariaDb ? 'innodb_sys_tables' : 'innodb_tables'}
       where lower(substring_index(name, '#', 1)) like '${pattern}' order by table_id`,
    )
    .catch(ignoreCodes('Refused'));
}

/** The server explains a view only to a user who may see all that is below it. @returns why a change would go unnoticed */
export async function findHiddenView(link: MysqlLink, dependencies: readonly Dependency[]): Promise<string | undefined> {
  for (const view of dependencies.filter(({ kind }) => kind === 'view')) {
    const name = tableSql(view, backquoted);
    if (!view.definition || !(await link.query(`explain select 1 from ${name} where false`).catch(ignoreCodes('Refused'))))
      return `the user can't see whether the view ${name} has changed; grant it SELECT and SHOW VIEW on that view and on what the view reads`;
  }
  return undefined;
}
