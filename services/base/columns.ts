/** Tables as fixed-width text, for terminals and for the details of workflows in Temporal's Web UI. */

export interface ColumnStyle {
  /** @default 'left' */
  align?: 'left' | 'right';
  /** @default as wide as its widest cell */
  widthMin?: number;
}

/** Makes each column as wide as its widest cell, with two spaces between columns and none at the end of a line. */
export function alignRows(rows: readonly (readonly string[])[], columns: readonly ColumnStyle[]): string[] {
  const widths = columns.map(({ widthMin = 0 }, i) => rows.reduce((width, row) => Math.max(width, widthOf(row[i] ?? '')), widthMin));
  return rows.map((row) =>
    columns
      .map(({ align }, i) => {
        const cell = row[i] ?? '';
        const blanks = ' '.repeat(widths[i]! - widthOf(cell));
        return align === 'right' ? blanks + cell : cell + blanks;
      })
      .join('  ')
      .trimEnd(),
  );
}

/** Like `alignRows`, with the first `left` columns left-aligned and the others right-aligned. */
export function alignColumns(rows: readonly (readonly string[])[], { left }: { left: number }): string[] {
  return alignRows(
    rows,
    rows[0]!.map((_, i) => ({ align: i < left ? 'left' : 'right' })),
  );
}

/** Width of a text on a terminal: CJK and other wide characters take two columns, colour codes none. */
export function widthOf(text: string): number {
  let width = 0;
  for (const character of text.replace(COLOUR_CODE, '')) width += WIDE.test(character) ? 2 : 1;
  return width;
}

const COLOUR_CODE = /\p{Cc}\[[\d;]*m/gu;
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{1f300}-\u{1faff}]/u;
