/** Mirrors in the worker: what a run begins with, and its manifest. */
import type { Database } from '../../base/database.ts';
import { dataFileOf, vectorAt } from '../../base/deletion-vectors.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Copy, CopyChange, Mirrors } from '../copies-contract.ts';
import type { TableFile } from '../core/stored-table.ts';
import { columnRanges } from '../core/table-columns.ts';
import { isEdited, readOddStates, readSchemaTables, stampOf } from '../store/copy-states.ts';
import { readTables } from '../store/read-tables.ts';
import type { FormatGate, VectorGate } from '../store/table-format.ts';
import type { MirrorManifest } from './manifest.ts';
import { readSchemaManifest, withoutStatistics, writeManifest } from './pending-tables.ts';
import { changeOfCopy } from './staged-changes.ts';
import { applyChange } from './table-change.ts';

export function createMirrors(
  catalogue: () => Database,
  pangu: PanguClient,
  vectors: VectorGate | undefined,
  portable: FormatGate | undefined,
): Mirrors {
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
        return state ? [{ state, isEdited: isEdited(table), stamp: stampOf(table), columns, pastColumns, files: own }] : [];
      });
      const markable = await vectors!.markable(copies.flatMap((copy) => copy.files));
      const others = [...tables.keys()].filter((name) => !stored.has(name));
      return { copies, others, mayWriteVectors: Object.keys(markable).length > 0, allowsPortable: await portable!.allows() };
    },

    async readStates(schema, directories = []) {
      const published = [...(await readSchemaTables(catalogue(), schema)).values()].flatMap(({ state }) => state ?? []);
      const manifests = await Promise.all(directories.map((directory) => readSchemaManifest(pangu, directory)));
      const mirrors = manifests.flatMap((manifest) => ('mirror' in manifest ? manifest.mirror : []));
      const staged = mirrors.flatMap((mirror) => (mirror.schema === schema ? mirror.changes.map(({ state }) => state) : []));
      return [...new Map([...published, ...staged].map((state) => [state.name, state])).values()];
    },

    readOddStates: (tables) => readOddStates(catalogue(), tables),

    async stage(mirror, directory) {
      const { tables, stored } = await readWithFiles(mirror.schema);
      const manifest: MirrorManifest = { mirror: { ...mirror, changes: [] }, pending: [] };
      for (const change of mirror.changes) {
        const { name, changedBy, source } = change.state;
        const table = tables.get(name);
        const before = stored.get(name);
        const after = applyChange(before, changeOfCopy(mirror.owner, change));
        if (change.base !== (table && stampOf(table)) || !after || !(await vectors!.admits(change.add))) return name;
        if (change.columns.some(({ isPortable }) => isPortable) && !(await portable!.record())) return name;
        manifest.mirror.changes.push({ ...change, add: withStatistics(change, before?.files ?? []) });
        manifest.pending.push({ ...after, files: withoutStatistics(after.files), spelling: source.name, changedBy });
      }
      await writeManifest(pangu, directory, manifest);
      return undefined;
    },
  };
}

/** A deletion vector has the statistics of its data file's columns. */
function withStatistics({ add }: CopyChange, before: readonly TableFile[]): TableFile[] {
  const known = new Map(before.map(({ path, ranges }) => [dataFileOf(path), ranges]));
  return add.map((file) => (vectorAt(file.path) ? { ...file, ranges: columnRanges(known.get(dataFileOf(file.path)) ?? null) } : file));
}
