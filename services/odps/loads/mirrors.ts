/** Mirrors in the worker: what a run begins with, and its manifest. */
import { randomUUID } from 'node:crypto';
import type { Database } from '../../base/database.ts';
import { dataFileOf, vectorAt } from '../../base/deletion-vectors.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { type Copy, type Mirrors, schemaOfTable } from '../copies-contract.ts';
import { checkExpected } from '../core/check-expected.ts';
import { changeOfCopy } from '../core/copy-change.ts';
import type { TableFile } from '../core/stored-table.ts';
import type { TableChange } from '../core/table-change.ts';
import { columnRanges } from '../core/table-columns.ts';
import { copyEtagOf, isEdited, readOddStates, readSchemaTables } from '../store/copy-states.ts';
import { readTables } from '../store/read-tables.ts';
import { writeManifestAtomically } from './manifest-files.ts';
import { readTargets } from './read-target.ts';
import type { StagedChanges } from './staged-changes.ts';
import { withoutStatistics } from './table-rows.ts';

export function createMirrors(catalogue: () => Database, pangu: PanguClient, readStaged: StagedChanges): Mirrors {
  const readWithFiles = (schema: string) =>
    catalogue().transaction(
      async (tx) => {
        const tables = await readSchemaTables(tx, schema);
        const names = [...tables.values()].flatMap(({ name, state }) => (state ? name : []));
        return { tables, stored: new Map((await readTables(tx, names)).map((table) => [table.name, table])) };
      },
      { isolationLevel: 'repeatable read' },
    );

  return {
    async readSchema(schema) {
      const { tables, stored } = await readWithFiles(schema);
      const copies = [...tables.values()].flatMap((table): Copy[] => {
        const { name, state, columns } = table;
        const pastColumns = table.pastColumns.flatMap((past) => past.columns);
        const own = withoutStatistics(stored.get(name)?.files ?? []);
        return state ? [{ state, isEdited: isEdited(table), stamp: copyEtagOf(table), columns, pastColumns, files: own }] : [];
      });
      const others = [...tables.keys()].filter((name) => !stored.has(name));
      return { copies, others, mayWriteVectors: true, allowsPortable: true };
    },

    async readStates(schema, directories = []) {
      const published = [...(await readSchemaTables(catalogue(), schema)).values()].flatMap(({ state }) => state ?? []);
      const changes = [...(await readStaged(directories)).values()].filter(({ table }) => schemaOfTable(table) === schema);
      const staged = changes.flatMap(({ description }) => description?.state ?? []);
      return [...new Map([...published, ...staged].map((state) => [state.name, state])).values()];
    },

    readOddStates: (tables) => readOddStates(catalogue(), tables),

    async stage({ owner, changes: copies }, directory) {
      const changes = copies.map((copy) => changeOfCopy(copy, { owner, newId: randomUUID() }));
      const targets = await readTargets(catalogue(), changes);
      const outdated = changes.find((change, i) => checkExpected(targets[i], change));
      if (outdated) return outdated.table;
      const completed = changes.map((change, i) => ({ ...change, add: withStatistics(change, targets[i]?.files ?? []) }));
      await writeManifestAtomically(pangu, directory, { changes: completed });
      return undefined;
    },
  };
}

/** A deletion vector has the statistics of its data file's columns. */
function withStatistics({ add }: TableChange, before: readonly TableFile[]): TableFile[] {
  const known = new Map(before.map(({ path, ranges }) => [dataFileOf(path), ranges]));
  return add.map((file) => (vectorAt(file.path) ? { ...file, ranges: columnRanges(known.get(dataFileOf(file.path)) ?? null) } : file));
}
