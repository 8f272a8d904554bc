import { SqlError } from '../../contract.ts';
import type { ChangeOf } from '../../core/change.ts';
import { WRONG_OBJECT_TYPE } from '../../core/sql-states.ts';
import { splitTableName } from '../../core/table-name.ts';
import { noSchema } from '../../store/schema-store.ts';
import { tableResource } from '../../table-resources.ts';
import { checkSchemaRight, checkTableRight } from '../check-rights.ts';
import type { ChangeAnswer, ChangeContext } from './context.ts';

export async function dropTableOrView(context: ChangeContext, change: ChangeOf<'drop table' | 'drop view'>): Promise<ChangeAnswer> {
  const { store, cluster } = context.services;
  const { kind, table: name, ifExists, cascades } = change;
  const command = kind.toUpperCase();
  checkTableRight(context.user, 'write', name, cluster);
  const [found] = await store.read([name]);
  const [what, other] = kind === 'drop table' ? ['table', 'view'] : ['view', 'table'];
  if (found && (found.query === null) !== (what === 'table'))
    throw new SqlError('InvalidSql', `${name} is a ${other}: use drop ${other}`, { details: { sqlState: WRONG_OBJECT_TYPE } });
  if (found && cascades) {
    const [, ...dependants] = await context.atomically(() => dropWithDependants(context, (each) => each === name));
    return { command, notes: reportCascade(context, kind, dependants) };
  }
  const existed = found !== undefined && (await store.drop(name));
  if (!existed && !ifExists) throw new SqlError('UnknownTable', `there is no ${what} ${name}`);
  return { command };
}

export async function dropSchema(
  context: ChangeContext,
  { kind, name, ifExists, cascades }: ChangeOf<'drop schema'>,
): Promise<ChangeAnswer> {
  checkSchemaRight(context.user, name, context.services.cluster);
  const drop = async (): Promise<string[]> => {
    const dropped = cascades ? await dropWithDependants(context, (table) => splitTableName(table).schema === name) : [];
    if (!(await context.services.store.schemas.drop(name)) && !ifExists) throw noSchema(name);
    return dropped;
  };
  return { command: 'DROP SCHEMA', notes: reportCascade(context, kind, await (cascades ? context.atomically(drop) : drop())) };
}

/** @returns the names of the chosen tables, and then those of the views that depended on them */
async function dropWithDependants(
  { services: { store, cluster }, user }: ChangeContext,
  isChosen: (name: string) => boolean,
): Promise<string[]> {
  const all = await store.list();
  const dropped = new Set(all.filter(({ name }) => isChosen(name)));
  // The loop also visits the views that it adds.
  for (const { id, name } of dropped) {
    checkTableRight(user, 'write', name, cluster);
    await store.drop(name);
    for (const view of all) if (view.dependsOn.includes(id)) dropped.add(view);
  }
  return [...dropped].map(({ name }) => name);
}

/** Writes to the audit log. @returns the notices for the user */
function reportCascade({ user, services }: ChangeContext, action: string, names: readonly string[]): string[] {
  for (const name of names) user.record?.({ action, resource: tableResource(name, services.cluster) });
  return names.length > 0 ? [`drop cascades to ${names.join(', ')}`] : [];
}
