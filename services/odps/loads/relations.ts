/** Relations in the worker: what a run begins with, and its manifest. */
import { randomUUID } from 'node:crypto';
import type { Database } from '../../base/database.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { applyChange } from '../core/apply-change.ts';
import { changeOfRelation } from '../core/relation-change.ts';
import type { NextVersions, Relation, Relations } from '../relations-contract.ts';
import { readTables } from '../store/read-tables.ts';
import { readRelationsIn, readTablesInOrder, relationEtagOf } from '../store/relation-rows.ts';
import { listSchemas } from '../store/schema-store.ts';
import { writeManifestAtomically } from './manifest-files.ts';
import { readTablesAfter, type StagedChanges } from './staged-changes.ts';
import { withoutStatistics } from './table-rows.ts';

const SNAPSHOT = { isolationLevel: 'repeatable read' } as const;

export const createRelations = (catalogue: () => Database, pangu: PanguClient, readStaged: StagedChanges): Relations => ({
  list: (schemas, withFiles) =>
    catalogue().transaction(async (tx) => {
      const found = await readRelationsIn(tx, schemas);
      const files = new Map((await readTables(tx, withFiles)).map((table) => [table.name, withoutStatistics(table.files)]));
      const inOrder = await readTablesInOrder(tx, withFiles);
      return [...found.values()].map(
        ({ name, spelling, id, etag, changedAtMs, columns, pastColumns, comment, query, partitionedBy }): Relation => ({
          ...{ name, spelling, id, stamp: etag, changedAtMs, columns, comment, query },
          pastColumns: pastColumns.flatMap((past) => past.columns),
          isPartitioned: partitionedBy.length > 0,
          files: files.get(name),
          isInOrder: inOrder.has(name),
        }),
      );
    }, SNAPSHOT),

  listSchemas: async () => (await listSchemas(catalogue())).map(({ name, spelling }) => spelling ?? name),

  async listStaged(directories) {
    const changes = await readStaged(directories);
    const published = await readTables(catalogue(), [...changes.keys()], { withoutFiles: true });
    const byName = new Map(published.map((table) => [table.name, table]));
    return [...changes.values()].map((change) => {
      const { name, columns, query } = applyChange(byName.get(change.table), change, Date.now());
      return { name, spelling: change.spelling, columns, query };
    });
  },

  async stage({ owner, changes: relations }, directory) {
    const changes = relations.map((relation) => changeOfRelation(relation, { owner, newId: randomUUID() }));
    const after = await readTablesAfter(catalogue(), changes);
    if ('mismatch' in after) return { outdated: after.table };
    await writeManifestAtomically(pangu, directory, { changes });
    const next: NextVersions = {};
    for (const [i, { name, base, content, changedBy }] of relations.entries())
      next[name] = { stamp: content.kind === 'unchanged' ? base! : relationEtagOf(after.tables[i]!), changedBy };
    return { next };
  },
});
