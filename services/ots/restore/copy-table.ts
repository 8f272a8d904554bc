import { type Queryable, sqlState } from '../../base/database.ts';
import type { StepPacer } from '../../base/pace.ts';
import { quantity } from '../../base/units.ts';
import { restoredDefinition } from '../core/requests/restore-table.ts';
import type { Table } from '../core/table.ts';
import type { Frontend } from '../frontend.ts';
import { changeTable, findTables, readUsage } from '../store/catalogue.ts';
import { FULL_RANGE, rangeAfter } from '../store/keys.ts';
import { readRange } from '../store/read.ts';
import { updateTask } from '../store/tasks.ts';
import { type Write, writeAll } from '../store/write.ts';
import { ITEMS_AT_ONCE } from '../work/work.ts';
import { finalStepOf, type RestoreState, restoreError, restoreTimeOf, type Step } from './task.ts';

const UNDEFINED_TABLE = '42P01';

async function sourceIn(past: Queryable, state: RestoreState): Promise<Table> {
  const [source] = await findTables(past, [state.source]).catch((error) => {
    if (sqlState(error) === UNDEFINED_TABLE) return [];
    throw error;
  });
  if (!source) throw restoreError(`there was no table ${state.source} at ${restoreTimeOf(state)}; check its name, or choose another time`);
  if (source.isCreating) throw restoreError(`${state.source} was still being filled at ${restoreTimeOf(state)}; choose a later time`);
  return source;
}

/**
 * One step of a table restore: copies items from `past`, the database as replayed to the restore point, until the step's time is up. The next step
 * continues after the last copied key (`cursor`). Once no items remain (`rest` is false), clearing `isCreating` opens the new table to clients.
 */
export async function copyTable(
  { store: { db }, log }: Frontend,
  { id, state, past }: { id: string; state: RestoreState; past: Queryable },
  cursor: string | undefined,
  pace: StepPacer,
): Promise<Step> {
  const { target } = state;
  const source = await sourceIn(past, state);
  if (cursor === undefined)
    await changeTable(db, target, (table) =>
      table.isCreating
        ? { ...table, ...restoredDefinition(source, state.overrides, { uuid: table.uuid, createdAtMs: table.createdAtMs }) }
        : table,
    );
  for (let after = cursor; ; ) {
    const range = after === undefined ? FULL_RANGE : rangeAfter(FULL_RANGE, after);
    const { found, rest } = await readRange(past, { tableId: source.id, range, limit: pace.atOnce(ITEMS_AT_ONCE) });
    const addresses = found.map(({ key }) => ({ tableId: target.id, key }));
    // A delayed retry of a step must not change a table that clients already use.
    const decide: Write['decide'] = (before, [table]) => (table!.isCreating ? found.map(({ item }) => item) : before);
    const [written] = found.length > 0 ? await writeAll(db, [{ addresses, decide }]) : [];
    if (written instanceof Error) throw written;
    await pace.record(
      found.length,
      found.reduce((sum, { bytes }) => sum + bytes, 0),
    );
    if (!rest) break;
    after = found.at(-1)!.key;
    if (!pace.hasTime) return { done: false, cursor: after };
  }
  const sourceItems = (await readUsage(past, source.id)).get(0)?.items ?? 0;
  await changeTable(db, target, async (table, tx) => {
    if (!table.isCreating) return table;
    // After a failover or a restore of the database, the new table may lack items that earlier steps wrote.
    const items = (await readUsage(tx, target.id)).get(0)?.items ?? 0;
    if (items !== sourceItems) throw restoreError(`the new table has ${quantity(items, 'item')} and not ${sourceItems}; restore it again`);
    await updateTask(tx, id, { ends: true });
    return { ...table, isCreating: undefined };
  });
  log.info({ task: id, table: target.name, items: sourceItems }, 'ots.table_restored');
  return finalStepOf(state);
}
