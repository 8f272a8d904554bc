import { SqlError } from '../contract.ts';
import { isTemporary } from '../core/table-name.ts';
import type { Catalogue } from './table-store.ts';
import type { Transaction } from './transaction.ts';

/**
 * Adds a session's temporary tables to a catalogue. They are the changes of a transaction that never commits, so no other session sees them, and
 * their files are deleted like any unpublished ones when the session or its process ends.
 */
export function withTemporaryTables(permanent: () => Catalogue, temporary: Transaction): Omit<Catalogue, 'functions' | 'schemas'> {
  const own = temporary.catalogue;
  const byName = (name: string): Catalogue => (isTemporary(name) ? own : permanent());
  const byId = (id: string): Catalogue => (temporary.definedIds.includes(id) ? own : permanent());
  return {
    list: async () => [...(await permanent().list()), ...(temporary.definedIds.length > 0 ? await own.list() : [])],
    read: async (names) => [...(await permanent().read(names.filter((name) => !isTemporary(name)))), ...(await own.read(names))],
    areCurrent: async (tables) =>
      (await own.areCurrent(tables.filter(({ name }) => isTemporary(name)))) &&
      permanent().areCurrent(tables.filter(({ name }) => !isTemporary(name))),
    readAt: (name, choice) => byName(name).readAt(name, choice),
    states: (id) => byId(id).states(id),
    rowCounts: (id) => byId(id).rowCounts(id),
    create: (table) => byName(table.name).create(table),
    publish: (id, publication) => byId(id).publish(id, publication),
    createView: (view, replaces) => byName(view.name).createView(view, replaces),
    alter: (id, alter) => byId(id).alter(id, alter),
    async rename(id, to, spelling) {
      if (byId(id) !== byName(to)) throw new SqlError('InvalidSql', "a table can't move into or out of the temporary schema");
      await byId(id).rename(id, to, spelling);
    },
    comment: (id, text, column) => byId(id).comment(id, text, column),
    drop: (name) => byName(name).drop(name),
  };
}
