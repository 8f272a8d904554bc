import { expire } from '../store/expire.ts';
import { ITEMS_AT_ONCE, type Work } from './work.ts';

/** One step of a workflow: removes a table's items whose TTL has passed, until the step's time (`pace`) is up or none is left. */
export const expireItems: Work = {
  async step({ store, nowMs }, work, _cursor, pace) {
    const table = await store.findTable(work.table!);
    if (!table) return { done: true, message: 'there is no such table' };
    while (pace.hasTime) {
      const removed = await expire(store.db, table, nowMs(), pace.atOnce(ITEMS_AT_ONCE));
      if (!removed) return { done: true };
      await pace.record(removed.items, removed.bytes);
    }
    return { done: false };
  },
};
