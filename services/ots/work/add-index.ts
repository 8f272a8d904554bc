import { changeTable } from '../store/catalogue.ts';
import { fillIndex } from '../store/fill-index.ts';
import { ITEMS_AT_ONCE, type Work } from './work.ts';

/** A workflow step that backfills a table's new indexes in turn, until `pace` (its time and rate limit) ends it. Cursor: `table/index/last key`. */
export const addIndex: Work = {
  async step({ store }, work, cursor, pace) {
    const table = await store.findTable(work.table!);
    const index = table?.indexes.find(({ isFilled }) => !isFilled);
    if (!table || !index) return { done: true, message: table ? '' : 'the table was deleted' };
    const prefix = `${table.id}/${index.id}/`;
    let after = cursor?.startsWith(prefix) ? cursor.slice(prefix.length) : '';
    while (pace.hasTime) {
      const { items, bytes, last } = await fillIndex(store.db, table.id, index.id, after, pace.atOnce(ITEMS_AT_ONCE));
      await pace.record(items, bytes);
      if (last === undefined) {
        await changeTable(store.db, table, (now) => ({
          ...now,
          indexes: now.indexes.map((each) => (each.id === index.id ? { ...each, isFilled: true } : each)),
        }));
        return { done: false };
      }
      after = last;
    }
    return { done: false, cursor: prefix + after };
  },
};
