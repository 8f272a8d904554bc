/**
 * Undoes a job's loads into one table, as a new version with the earlier files. The *scope* of the loads is the partitions or the batch that they
 * replace, or else the whole table. Rows outside it may have changed since. Inside it only compactions may have run, and the undo reverses them too.
 */

import { and, eq, sql } from 'drizzle-orm';
import { combinedSelect, combinedStatement } from '../../base/combined.ts';
import { type Queryable, rows, TransactionConflict } from '../../base/database.ts';
import { jsonHash } from '../../base/json-hash.ts';
import { BATCH_COLUMN } from '../../fuxi/tables-contract.ts';
import type { Reversible } from '../../pangu/participant-contract.ts';
import type { CopyState } from '../copies-contract.ts';
import { isSameButForLabels } from '../core/enum-labels.ts';
import { partitionColumns } from '../core/load-target.ts';
import type { TableFile, TableRow } from '../core/stored-table.ts';
import { pins } from '../tables.ts';
import { sizeOfFiles } from '../tasks/table-work.ts';
import { restoreLayout } from './alter-table.ts';
import { recentCompactions } from './compactions-since.ts';
import { readCurrentState, restoreState } from './copy-states.ts';
import { moveMarks } from './cursor-marks.ts';
import { dropTable } from './drop-table.ts';
import { publish } from './publish.ts';
import { readDefinition } from './read-tables.ts';
import { setQuery } from './relation-rows.ts';
import { replacedFilesOf } from './release-files.ts';
import { readPrograms, setPrograms } from './table-programs.ts';
import { textRowsSql } from './text-list.ts';

interface LoadedParts {
  location: string;
  /** One for each load, as lineage records it. Empty for the whole table. */
  partitions: Record<string, string>[];
}

type Scope = 'all' | { batch: string } | { partitions: string[][] };
type Definition = Pick<TableRow, 'id' | 'version' | 'columns' | 'partitionedBy'> & {
  programs?: string[] | undefined;
  mirror?: CopyState | undefined;
  /** Absent for a table. */
  view?: Pick<TableRow, 'query' | 'dependsOn'> | undefined;
};

/** Null if the loads have changed nothing. */
type SavedRows = {
  before: Definition | undefined;
  after: Definition;
  scope: Scope;
  published: string;
  added: string[];
  removed: string[];
} | null;

async function lockDefinition(tx: Queryable, { location }: LoadedParts): Promise<Definition | undefined> {
  const table = await readDefinition(tx, location, { lock: true });
  return (
    table && {
      id: table.id,
      version: table.version,
      columns: table.columns,
      partitionedBy: table.partitionedBy,
      programs: await readPrograms(tx, location),
      mirror: await readCurrentState(tx, table.id),
      view: table.query === null ? undefined : { query: table.query, dependsOn: table.dependsOn },
    }
  );
}

function scopeOf({ partitions }: LoadedParts, before: Definition | undefined, after: Definition): Scope {
  if ((before && !isSameButForLabels(before, after)) || partitions.some((each) => Object.keys(each).length === 0)) return 'all';
  const batch = partitions[0]![BATCH_COLUMN];
  return batch === undefined ? { partitions: partitions.map((each) => partitionColumns(after).map(({ name }) => each[name]!)) } : { batch };
}

const selectFiles = combinedSelect<{ name: string; batch?: string; partitions?: string[][] }, { path: string; added: number }>(
  'name text, batch text, partitions jsonb',
  sql`select path, added from odps.table_files where "table" = given.name
    and (given.partitions is null or partition in (select jsonb_array_elements(given.partitions)))
    and (given.batch is null or ranges -> 'batch' @> jsonb_build_object('min', given.batch, 'nulls', 0))`,
);

const filesIn = (tx: Queryable, name: string, scope: Scope): ReturnType<typeof selectFiles> =>
  selectFiles(tx, scope === 'all' ? { name } : { name, ...scope });

const addPin = combinedStatement<{ id: string; version: number }>(
  'id uuid, version bigint',
  (given) => sql`insert into odps.pins (table_id, version) select id, version from ${given}`,
);

const pathsOf = (files: readonly { path: string }[]): string[] => files.map(({ path }) => path);
const hashOf = (paths: Iterable<string>): string => jsonHash([...paths].sort());

function reverse(paths: Set<string>, { added, removed }: { added: string[]; removed: string[] }): void {
  if (!added.every((path) => paths.has(path))) return;
  for (const path of added) paths.delete(path);
  for (const path of removed) paths.add(path);
}

export const replacedRows: Reversible<LoadedParts, Definition | undefined, SavedRows> = {
  inspect: lockDefinition,

  async keep(tx, target, before) {
    const after = (await lockDefinition(tx, target))!;
    const { id, version } = after;
    if (version === before?.version) return { saved: null, bytes: 0, files: 0 };
    // A table that does not exist can't be locked.
    if (!before && version > 1) throw new TransactionConflict(`${target.location} was created meanwhile`);
    const scope = scopeOf(target, before, after);
    const files = await filesIn(tx, target.location, scope);
    const removed = await replacedFilesOf(tx, { id, version });
    await addPin(tx, { id, version });
    const added = pathsOf(files.filter((file) => file.added === version));
    return {
      saved: { before, after, scope, published: hashOf(pathsOf(files)), added, removed: pathsOf(removed) },
      bytes: sizeOfFiles(removed),
      files: removed.length,
    };
  },

  async restore(tx, target, saved) {
    if (!saved) return 'restored';
    const [{ before, after, scope }, name] = [saved, target.location];
    const table = await lockDefinition(tx, target);
    if (table?.id !== after.id || !isSameButForLabels(table, after) || table.view?.query !== after.view?.query) return 'changed';
    const current = new Set(pathsOf(await filesIn(tx, name, scope)));
    const wanted = new Set(current);
    for (const compaction of await recentCompactions(tx, name)) if (compaction.version > after.version) reverse(wanted, compaction);
    if (hashOf(wanted) !== saved.published) return 'changed';
    reverse(wanted, saved);
    const revived = [...wanted].filter((path) => !current.has(path));
    const add = await rows<TableFile>(
      tx,
      sql`update odps.past_files set removed_at = 'infinity' where isfinite(removed_at) and not is_released and path in (${textRowsSql(revived)})
        returning path, bytes as size, rows, partition, ranges`,
    );
    if (add.length < revived.length) return 'gone';
    if (before && scope === 'all') await restoreLayout(tx, table, before);
    if (before?.programs && scope === 'all') await setPrograms(tx, { name, programs: before.programs });
    await publish(tx, table.id, { change: 'undo', add, remove: [...current].filter((path) => !wanted.has(path)) });
    if (before && (before.view || table.view)) await setQuery(tx, table.id, before.view ?? { query: null, dependsOn: [] });
    if (before?.mirror && scope === 'all') await restoreState(tx, table.id, before.mirror);
    // The table is as it was, so the cursors that held then hold again.
    if (before && (scope === 'all' || table.version === after.version)) await moveMarks(tx, before, table.version + 1, () => true);
    if (!before && (await filesIn(tx, name, 'all')).length === 0) await dropTable(tx, name);
    return 'restored';
  },

  async release(tx, saved) {
    if (saved) await tx.delete(pins).where(and(eq(pins.tableId, saved.after.id), eq(pins.version, saved.after.version)));
  },
};
