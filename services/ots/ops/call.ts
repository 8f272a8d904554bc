/** The context of one DynamoDB call (`Call`: the server's dependencies and the caller), and helpers that check rights and look up tables. */
import type { RecordAccess } from '../../audit/contract.ts';
import { OtsError } from '../contract.ts';
import { tableArn } from '../core/describe.ts';
import { notFound } from '../core/errors.ts';
import type { Fields } from '../core/fields.ts';
import type { Table } from '../core/table.ts';
import type { Frontend } from '../frontend.ts';
import { noSuchTable } from '../store/catalogue.ts';

export type Right = 'read' | 'write' | 'admin';

/** The holder of an access key, or of a token. */
export interface Caller {
  readonly name: string;
  readonly accessKeyId?: string;
  may(operation: Right, resource: string): boolean;
  /** Writes to the audit log. */
  readonly record?: RecordAccess | undefined;
}

export interface Call extends Frontend {
  readonly action: string;
  readonly caller: Caller;
}

/** @returns the response; undefined fields are omitted from its JSON */
export type Operation = (call: Call, fields: Fields) => Promise<object>;

/** Any right on a table allows the caller to see its existence and definition. */
export const ANY_RIGHT: readonly Right[] = ['read', 'write', 'admin'];

/** Whether the caller has one of these rights on the table. An empty name means all tables. */
export const may = ({ caller, cluster }: Pick<Call, 'caller' | 'cluster'>, rights: readonly Right[], tableName: string): boolean =>
  rights.some((right) => caller.may(right, `ots://${cluster}/${tableName}`));

/** Writes a decision to the audit log, and returns it. */
export function recorded({ caller, action }: Pick<Call, 'caller' | 'action'>, resource: string, isAllowed: boolean): boolean {
  caller.record?.({ action, resource, refusal: isAllowed ? undefined : 'AccessDeniedException' });
  return isAllowed;
}

export function requireRight(call: Pick<Call, 'caller' | 'cluster' | 'action'>, rights: readonly Right[], tableName: string): void {
  const resource = `ots://${call.cluster}/${tableName}`;
  if (recorded(call, resource, may(call, rights, tableName))) return;
  const needed = `${resource}:${rights[0]}`;
  throw new OtsError(
    'AccessDeniedException',
    `User: ${call.caller.name} is not authorized to perform: dynamodb:${call.action} on resource: ${tableArn(tableName || '*')}; it needs the right ${needed}`,
  );
}

/** Checks the caller's rights and finds the table, for calls on the table itself. */
export async function tableFor(call: Call, rights: readonly Right[], name: string): Promise<Table> {
  requireRight(call, rights, name);
  const table = await call.store.findTable(name);
  if (!table) throw noSuchTable(name);
  return table;
}

/** Like `tableFor`, for calls on items. Also charges `count` requests against the rate limits of the table and the access key. */
export async function tableForItemCall(call: Call, right: 'read' | 'write', name: string, count = 1): Promise<Table> {
  requireRight(call, [right], name);
  const table = await call.store.findTable(name);
  if (!table || table.isCreating) throw notFound();
  await call.limits.admit(right, count, name, call.caller.accessKeyId);
  return table;
}

/** Like `tableForItemCall`, for calls on many items. @returns the table for each entry of `uses` */
export async function tablesForItemCall(call: Call, uses: readonly { tableName: string; right: 'read' | 'write' }[]): Promise<Table[]> {
  const found = new Map<string, Promise<Table>>();
  const tableOf = ({ tableName, right }: (typeof uses)[number]): Promise<Table> => {
    const id = `${right} ${tableName}`;
    if (!found.has(id))
      found.set(
        id,
        tableForItemCall(call, right, tableName, uses.filter((use) => use.tableName === tableName && use.right === right).length),
      );
    return found.get(id)!;
  };
  return Promise.all(uses.map(tableOf));
}
