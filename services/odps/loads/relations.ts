/** Relations in the worker: what a run begins with, and its manifest. */
import { randomUUID } from 'node:crypto';
import type { Database } from '../../base/database.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { NextVersions, Relation, Relations } from '../relations-contract.ts';
import { readTables } from '../store/read-tables.ts';
import { readRelations, readRelationsIn, readTablesInOrder, stampOf } from '../store/relation-rows.ts';
import { listSchemas } from '../store/schema-store.ts';
import type { FormatGate } from '../store/table-format.ts';
import type { RelationsManifest } from './manifest.ts';
import { type PendingTables, withoutStatistics, writeManifest } from './pending-tables.ts';
import { changeOfRelation } from './staged-changes.ts';
import { applyChange } from './table-change.ts';

const SNAPSHOT = { isolationLevel: 'repeatable read' } as const;

/** @param format that of portable columns, which came with the first release that knows relations */
export const createRelations = (
  catalogue: () => Database,
  pangu: PanguClient,
  format: FormatGate | undefined,
  readPending: PendingTables,
): Relations => ({
  areAllowed: async () => format !== undefined && (await format.record()),

  list: (schemas, withFiles) =>
    catalogue().transaction(async (tx) => {
      const found = await readRelationsIn(tx, schemas);
      const files = new Map((await readTables(tx, withFiles)).map((table) => [table.name, withoutStatistics(table.files)]));
      const inOrder = await readTablesInOrder(tx, withFiles);
      return [...found.values()].map(
        ({ name, spelling, id, stamp, changedAtMs, columns, pastColumns, comment, query, partitionedBy }): Relation => ({
          ...{ name, spelling, id, stamp, changedAtMs, columns, comment, query },
          pastColumns: pastColumns.flatMap((past) => past.columns),
          isPartitioned: partitionedBy.length > 0,
          files: files.get(name),
          isInOrder: inOrder.has(name),
        }),
      );
    }, SNAPSHOT),

  listSchemas: async () => (await listSchemas(catalogue())).map(({ name, spelling }) => spelling ?? name),

  async listStaged(directories) {
    const pending = await readPending(directories);
    return [...pending.values()].map(({ name, spelling, columns, query }) => ({ name, spelling, columns, query }));
  },

  async stage({ owner, changes }, directory) {
    const names = changes.map(({ name }) => name);
    const [present, tables] = await catalogue().transaction(
      async (tx) => [await readRelations(tx, names), await readTables(tx, names)] as const,
      SNAPSHOT,
    );
    const stored = new Map(tables.map((table) => [table.name, table]));
    const manifest: RelationsManifest = { relations: { owner, changes: [] }, pending: [] };
    const next: NextVersions = {};
    for (const { changedBy, ...change } of changes) {
      const { name, base, spelling, content } = change;
      const row = present.get(name);
      const staged = { ...change, id: row?.id ?? randomUUID() };
      const after = applyChange(stored.get(name), changeOfRelation(owner, staged));
      if (base !== row?.stamp || !after) return { outdated: name };
      manifest.relations.changes.push(staged);
      manifest.pending.push({ ...after, files: withoutStatistics(after.files), spelling, changedBy });
      next[name] = { stamp: content.kind === 'unchanged' ? base! : stampOf({ ...after, version: after.version + 1 }), changedBy };
    }
    await writeManifest(pangu, directory, manifest);
    return { next };
  },
});
