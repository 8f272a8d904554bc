import { alignRows, type ColumnStyle } from '../../services/base/columns.ts';
import { sanitizeLine } from './sanitize.ts';

export interface Column extends ColumnStyle {
  title: string;
  /** Cells contain colour codes, so they are not escaped. Must not contain text from other users. @default false */
  coloured?: boolean;
}

/** A right-aligned column, for numbers. */
export const right = (title: string) => ({ title, align: 'right' }) as const;

/** Expands a bare title to a column with the default style. */
export const columnOf = (column: Column | string): Column => (typeof column === 'string' ? { title: column } : column);

/** Formats a table with a header row. */
export function renderTable(columns: readonly (Column | string)[], rows: readonly (readonly string[])[]): string {
  const styles = columns.map(columnOf);
  const shown = rows.map((row) => row.map((cell, i) => (styles[i]?.coloured ? cell : sanitizeLine(cell))));
  return alignRows([styles.map(({ title }) => title), ...shown], styles).join('\n');
}
