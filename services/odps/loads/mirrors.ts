/** Mirrors in the worker: what a run begins with, and its manifest. */
import type { Database } from '../../base/database.ts';
import { dataFileOf, vectorAt } from '../../base/deletion-vectors.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Copy, CopyChange, Mirrors } from '../copies-contract.ts';
import { columnRanges } from '../core/table-columns.ts';
import { isEdited, readOddStates, readSchemaTables, stampOf } from '../store/copy-states.ts';
import { readTables } from '../store/read-tables.ts';
import type { TableFile } from '../store/stored-table.ts';
import type { FormatGate, VectorGate } from '../store/table-format.ts';
import { isBaseOf } from './commit-mirror.ts';
import type { MirrorManifest } from './manifest.ts';
import { readSchemaManifest, withoutStatistics, writeManifest } from './pending-tables.ts';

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
        return { tables, files: new Map((await readTables(tx, names)).map(({ name, files }) => [name, files])) };
      },
      { isolationLevel: 'repeatable read' },
    );

  return {
    async readSchema(schema) {
      const { tables, files } = await readWithFiles(schema);
      const copies = [...tables.values()].flatMap((table): Copy[] => {
        const { name, state, columns } = table;
        const pastColumns = table.pastColumns.flatMap((past) => past.columns);
        const own = withoutStatistics(files.get(name) ?? []);
        return state ? [{ state, isEdited: isEdited(table), stamp: stampOf(table), columns, pastColumns, files: own }] : [];
      });
      const markable = await vectors!.markable(copies.flatMap((copy) => copy.files));
      const others = [...tables.keys()].filter((name) => !files.has(name));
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
      const { tables, files } = await readWithFiles(mirror.schema);
      const manifest: MirrorManifest = { mirror: { ...mirror, changes: [] }, pending: [] };
      for (const change of mirror.changes) {
        const { state, columns, comment, remove } = change;
        const [table, before] = [tables.get(state.name), files.get(state.name) ?? []];
        const removed = new Set(remove === 'all' ? before.map(({ path }) => path) : remove);
        const kept = before.filter(({ path }) => !removed.has(path));
        if (!isBaseOf(change, table) || kept.length + removed.size > before.length || !(await vectors!.admits(change.add)))
          return state.name;
        if (columns.some(({ isPortable }) => isPortable) && !(await portable!.record())) return state.name;
        manifest.mirror.changes.push({ ...change, add: withStatistics(change, before) });
        manifest.pending.push({
          ...{ id: table?.id ?? '', name: state.name, owner: mirror.owner, version: table?.version ?? 0, changedBy: state.changedBy },
          spelling: state.source.name,
          ...{ columns, comment, partitionedBy: [], query: null, files: withoutStatistics([...kept, ...change.add]) },
        });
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
