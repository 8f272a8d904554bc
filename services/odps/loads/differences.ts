/** Turns a staged load into its difference, in the worker (services/fuxi/differences-contract.ts). */

import type { Database } from '../../base/database.ts';
import { newId } from '../../base/ids.ts';
import { type Differences, isSmallDifference, MANY_ROWS_DIFFER } from '../../fuxi/differences-contract.ts';
import type { SqlTables, StoredRows, TableDestination, TableRows } from '../../fuxi/tables-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { hasEarlierForm } from '../core/column-form.ts';
import { markableFiles } from '../core/deleted-share.ts';
import { withExpectedRows, withLoadedFiles, withReplacedFiles } from '../core/load-change.ts';
import type { TableLayout } from '../core/load-target.ts';
import type { StoredTable } from '../core/stored-table.ts';
import { whyNotCompared } from '../core/why-whole.ts';
import { readTables } from '../store/read-tables.ts';
import type { LoadComparison } from '../tasks/compare-load.ts';
import { rowsOf } from '../tasks/row-files.ts';
import { planTableWork, type TableWork } from '../tasks/table-work.ts';
import { type LoadManifest, pathsHashOf } from './manifest.ts';
import { readDraft, readManifest, writeDraft, writeManifest } from './manifest-files.ts';
import { readTablesAfter } from './staged-changes.ts';
import { storedRows, tableRows } from './table-rows.ts';

interface DifferencesOptions extends Pick<SqlTables, 'confirmProgram'> {
  catalogue(): Database;
  pangu: PanguClient;
  layoutAfter(destination: TableDestination, rows: TableRows): Promise<TableLayout>;
}

/** The whole load, and the version of the table with which it is compared. */
interface Draft extends LoadManifest {
  base: Pick<StoredTable, 'id' | 'version'>;
  table: StoredRows;
}

export function createDifferences({ catalogue, pangu, layoutAfter, confirmProgram }: DifferencesOptions): Differences {
  return {
    async storesExactly(destination, rows) {
      const { columns, partitionedBy } = await layoutAfter(destination, rows);
      if (partitionedBy.length > 0 || columns.length !== rows.columns.length || columns.some(hasEarlierForm)) return false;
      return rows.columns.every(({ name, type }, i) => name === columns[i]!.name && type === columns[i]!.type);
    },

    async begin(load) {
      const manifest = await readManifest<LoadManifest>(pangu, load);
      const { layout, add: fresh } = manifest.changes[0];
      const [table] = await readTables(catalogue(), [load.table]);
      if (!table || table.files.length === 0) return { whyWhole: 'it has no rows' };
      const whyWhole = whyNotCompared(table, { ...layout, files: fresh });
      if (whyWhole) return { whyWhole };
      const growth = Math.abs(rowsOf(fresh) - rowsOf(table.files));
      if (!isSmallDifference({ addedRows: growth, removedRows: 0 }, rowsOf(table.files))) return { whyWhole: MANY_ROWS_DIFFER };

      // A call that has timed out may still be running, with another version of the table.
      const directory = `${load.directory}/${newId('compare')}`;
      const draft: Draft = { ...manifest, base: { id: table.id, version: table.version }, table: storedRows(table) };
      await writeDraft(pangu, directory, draft);
      const old = table.files;
      const work: TableWork = { kind: 'compare', columns: layout.columns, old, fresh, markable: markableFiles(old) };
      return { directory, plan: planTableWork(work, [[...old, ...fresh]], 1, directory) };
    },

    async finish({ table: name, rows, directory }, output) {
      const { changes, load, base, table } = await readDraft<Draft>(pangu, directory);
      const compared: LoadComparison = JSON.parse(String(await pangu.readFile(output)));
      if ('whyWhole' in compared) return { replacement: { way: 'whole', because: compared.whyWhole } };
      const { add, remove, addedRows, removedRows } = compared;
      if (addedRows + removedRows === 0) {
        await confirmProgram(load.request.destination, load.request.rows, base.version);
        return { replacement: { way: 'unchanged' }, table };
      }
      const pathsHash = pathsHashOf(table.files.map(({ path }) => path));
      const withoutFiles = withExpectedRows(withLoadedFiles(changes[0], []), { base, pathsHash });
      await writeManifest(pangu, { directory }, { changes: [withReplacedFiles(withoutFiles, { add, remove })], load });
      return { replacement: { way: 'difference', addedRows, removedRows }, loaded: { table: name, rows, directory } };
    },

    async rowsAfter(load) {
      const after = await readTablesAfter(catalogue(), (await readManifest(pangu, load)).changes);
      if ('mismatch' in after) return undefined;
      const table = after.tables[0]!;
      const files = table.files.map(({ path, size }) => ({ path, size }));
      return { files, columns: tableRows(table, []).columns, rows: rowsOf(table.files) };
    },
  };
}
