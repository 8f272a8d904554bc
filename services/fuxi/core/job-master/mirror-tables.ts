import { formatCount, quantity } from '../../../base/units.ts';
import type { MirroredTable } from '../../mirror-contract.ts';

const isChanged = ({ addedRows = 0, removedRows = 0 }: MirroredTable): boolean => addedRows + removedRows > 0;

/** Such as `15 tables, 2 with changed rows, as of 2026-03-14T10:15:02Z`. */
export function describeMirror(tables: readonly MirroredTable[]): string {
  const done = tables.filter(({ rows }) => rows !== undefined).length;
  const snapshotAtMs = tables.find((table) => table.snapshotAtMs !== undefined)?.snapshotAtMs;
  const asOf = snapshotAtMs === undefined ? '' : `, as of ${new Date(snapshotAtMs).toISOString().replace(/\.\d+/, '')}`;
  return `${done < tables.length ? `${done} of ` : ''}${quantity(tables.length, 'table')}, ${tables.filter(isChanged).length} with changed rows${asOf}`;
}

/** The copy, its rows, the added and removed rows, and how it was read. A changed row counts as both. */
export function mirrorCells({ table, rows, addedRows = 0, removedRows = 0, whyWhole }: MirroredTable): string[] {
  if (rows === undefined) return [table, '', '', '', 'not yet'];
  return [table, ...[rows, addedRows, removedRows].map(formatCount), whyWhole ? `whole, because ${whyWhole}` : 'changes'];
}
