/** SQL tables in memory. The real `checkExpected` and `applyChange` decide what a change does to them. */
import { isMerge, modeOf } from '../../../services/base/output-mode.ts';
import type { TableDestination } from '../../../services/fuxi/tables-contract.ts';
import { applyChange } from '../../../services/odps/core/apply-change.ts';
import { inBatch } from '../../../services/odps/core/batches.ts';
import { checkExpected } from '../../../services/odps/core/check-expected.ts';
import type { StoredTable, TableFile } from '../../../services/odps/core/stored-table.ts';
import type { ExpectedRows, Scope, TableChange } from '../../../services/odps/core/table-change.ts';
import { linesOf, type Row } from '../../helpers/month/model.ts';

const LAYOUT = { columns: [{ id: 1, name: 'id', type: 'INTEGER' }], partitionedBy: [] };

export class Tables {
  readonly #tables = new Map<string, StoredTable>();
  /** By table: the kind of each version. */
  readonly #kinds = new Map<string, string[]>();
  readonly #rows = new Map<string, Row[]>();

  filesOf = (table: string): TableFile[] => this.#tables.get(table)?.files ?? [];
  versionOf = (table: string): number => this.#tables.get(table)?.version ?? 0;
  rowsIn = (files: readonly TableFile[]): Row[] => files.flatMap(({ path }) => this.#rows.get(path)!);
  rowsOf = (table: string): Row[] => this.rowsIn(this.filesOf(table));

  /** No file for no rows. */
  write(rows: Row[], like: Partial<TableFile> = {}): TableFile[] {
    if (rows.length === 0) return [];
    const path = `/files/${this.#rows.size}`;
    this.#rows.set(path, rows);
    return [{ partition: [], ranges: null, ...like, path, size: 1, rows: rows.length }];
  }

  /** The change of a load, still without its files. A merge can't be committed before `withoutRows`. */
  changeFor(destination: TableDestination): TableChange {
    const { table, partition, batch } = destination;
    const days = partition && Object.values(partition);
    const scopes: Record<string, Scope | undefined> = {
      replace: days ? { kind: 'partitions', partitions: [days] } : { kind: 'all' },
      append: batch === undefined ? undefined : { kind: 'batches', batches: [batch], isCleared: false },
    };
    return {
      ...{ table, owner: 'ann', newId: table, layout: LAYOUT, partition: days, add: [], carry: [] },
      kind: ({ replace: 'overwrite', merge: 'merge', append: 'insert' } as const)[modeOf(destination)],
      expects: { kind: 'load', columns: [{ written: LAYOUT }], rows: isMerge(destination) ? 'unknown' : undefined },
      remove: { paths: [], scope: scopes[modeOf(destination)] },
    };
  }

  withRows(change: TableChange, rows: Row[]): TableChange {
    const { scope } = change.remove;
    const files = this.write(rows, { partition: change.partition ?? [] });
    return { ...change, add: inBatch(files, scope?.kind === 'batches' ? scope.batches[0] : undefined) };
  }

  /** A change that removes single rows of the table's present version. @param isWhole it stands for all rows of the table */
  withoutRows(change: TableChange, isRemoved: (row: Row) => boolean, isWhole = false): TableChange {
    const table = this.#tables.get(change.table);
    const touched = this.filesOf(change.table).filter((file) => this.rowsIn([file]).some(isRemoved));
    const rows: ExpectedRows = { base: table, pathsHash: isWhole ? pathsHashOf(table) : undefined };
    return {
      ...change,
      kind: 'merge',
      expects: { kind: 'load', columns: [{ written: LAYOUT }], rows },
      remove: { paths: touched.map(({ path }) => path) },
      carry: this.write(this.rowsIn(touched).filter((row) => !isRemoved(row))),
    };
  }

  differenceOf(whole: TableChange): TableChange {
    const before = this.rowsOf(whole.table);
    const after = this.rowsIn(whole.add);
    const isAmong = (rows: Row[], row: Row): boolean => linesOf(rows).includes(linesOf([row])[0]!);
    const add = this.write(after.filter((row) => !isAmong(before, row)));
    return this.withoutRows({ ...whole, add }, (row) => !isAmong(after, row), true);
  }

  fits(change: TableChange): boolean {
    const table = this.#tables.get(change.table);
    const rows = change.expects.kind === 'load' && change.expects.rows;
    const changesSince = this.#kinds.get(change.table)?.slice((typeof rows === 'object' && rows.base?.version) || 0);
    return !checkExpected(table && { ...table, pastColumns: [], changesSince, pathsHash: pathsHashOf(table) }, change);
  }

  apply(change: TableChange, kind: string = change.kind): void {
    const before = this.versionOf(change.table);
    this.#tables.set(change.table, applyChange(this.#tables.get(change.table), change, 0));
    if (this.versionOf(change.table) > before) this.#kinds.set(change.table, [...(this.#kinds.get(change.table) ?? []), kind]);
  }

  /** For the writers that are no jobs. */
  replaceFiles(table: string, kind: string, remove: TableFile[], add: TableFile[]): void {
    this.apply({ ...this.changeFor({ table }), remove: { paths: remove.map(({ path }) => path) }, add }, kind);
  }
}

const pathsHashOf = (table: StoredTable | undefined): string | undefined => table?.files.map(({ path }) => path).join();
