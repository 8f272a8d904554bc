/** Errors for statements that OTS tables don't support. */
import { SqlError } from '../contract.ts';
import type { Change } from '../core/change.ts';
import { isOtsName, OTS_SCHEMA } from '../core/ots-name.ts';
import type { TableStore } from '../store/table-store.ts';
import { EXPORT_HINT } from './attributes.ts';

const USE_INSTEAD =
  'Change tables and items with "feitian ots" or a DynamoDB client. For a copy that SQL can change: create table t as from ots.NAME';

/** Refuses changes to OTS tables, but not to tables of a real schema `ots` that users created. Errors: InvalidSql. */
export async function refuseOtsChange(store: TableStore, change: Change): Promise<void> {
  if (!('table' in change) || change.kind === 'copy to') return;
  const isNew = ['create table', 'create table as', 'create view'].includes(change.kind);
  const mayBeMissing = isNew || ((change.kind === 'drop table' || change.kind === 'drop view') && change.ifExists);
  const named = [
    { name: change.table, mayBeMissing },
    ...(change.kind === 'rename table' ? [{ name: change.to, mayBeMissing: true }] : []),
  ];
  for (const { name, mayBeMissing } of named.filter(({ name }) => isOtsName(name))) {
    const hasSchema = (await store.schemas.list()).some((schema) => schema.name === OTS_SCHEMA);
    if (hasSchema && (mayBeMissing || (await store.read([name])).length > 0)) continue;
    const reason = `${hasSchema ? `the schema ots has no table ${name} of its own` : `${name} names a table of OTS`}, and SQL only reads the tables of OTS`;
    throw new SqlError('InvalidSql', reason, { details: { hint: USE_INSTEAD } });
  }
}

/** A job can't read OTS tables, because its instances would not see the same snapshot. */
export const cannotBeJob = (name: string): SqlError =>
  new SqlError('TooLarge', `this query would run as a job, and a job can't read ${name}: copy it first, with "create table … as"`, {
    details: { hint: `Queries that read much, need much memory or call user-defined functions are jobs. ${EXPORT_HINT}` },
  });

export const hasNoVersions = (name: string): SqlError =>
  new SqlError('UnknownState', `${name} is no table of SQL, and only those have versions`);
