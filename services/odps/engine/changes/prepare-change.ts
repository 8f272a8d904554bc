import type { Change } from '../../core/change.ts';
import { refuseOtsChange } from '../../ots/refusals.ts';
import { prepareRowChange } from './change-rows.ts';
import type { ChangeContext, PreparedChange } from './context.ts';
import { prepareCopyFrom, prepareCopyTo } from './copy.ts';
import { prepareCopyStdin } from './copy-stdin.ts';
import { prepareFunction } from './create-function.ts';
import { prepareCreate } from './create-table.ts';
import { prepareView } from './create-view.ts';
import { isDefinition, prepareDefinition } from './define.ts';
import { prepareInsert } from './insert.ts';

/** Prepares a DDL or DML statement without changing anything yet. Errors: all of SqlError. */
export async function prepareChange(context: ChangeContext, change: Change): Promise<PreparedChange> {
  await refuseOtsChange(context.services.store, change);
  if (isDefinition(change)) return prepareDefinition(context, change);
  switch (change.kind) {
    case 'create table':
    case 'create table as':
      return prepareCreate(context, change);
    case 'create view':
      return prepareView(context, change);
    case 'create function':
      return prepareFunction(context, change);
    case 'copy stdin':
      return prepareCopyStdin(context, change);
    case 'copy to':
      return prepareCopyTo(context, change);
    case 'copy from':
      return prepareCopyFrom(context, change);
    case 'insert':
      return prepareInsert(context, change);
    case 'update':
    case 'delete':
    case 'merge':
      return prepareRowChange(context, change);
  }
}
