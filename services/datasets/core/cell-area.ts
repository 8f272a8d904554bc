/** Areas of a sheet, written as in a spreadsheet program: `B3:F20`. */

/** Rows count from 1 and columns from 0. Both ends are included, and an open end is infinite. */
export interface CellArea {
  top: number;
  bottom: number;
  left: number;
  right: number;
}

export const COLUMNS_MAX = 16_384;
export const WHOLE_SHEET: CellArea = { top: 1, bottom: Number.POSITIVE_INFINITY, left: 0, right: Number.POSITIVE_INFINITY };

const CORNER = /^(?=.)(?:\$?([a-z]{1,3}))?(?:\$?([1-9]\d{0,6}))?$/i;

export const columnName = (column: number): string =>
  (column >= 26 ? columnName(Math.floor(column / 26) - 1) : '') + String.fromCharCode(65 + (column % 26));

/** @param reference such as `B` or `B3` */
export function columnOf(reference: string): number {
  let column = 0;
  for (let i = 0; reference.charCodeAt(i) >= 65; i++) column = 26 * column + (reference.charCodeAt(i) & 31);
  return column - 1;
}

/** Parses `B3:F20`. A corner may lack its row or its column, as in `B3:F`, `B:F` and `3:20`. @returns undefined for any other text */
export function parseArea(text: string): CellArea | undefined {
  const [first, last, ...others] = text.split(':').map((corner) => CORNER.exec(corner));
  if (!first || !last || others.length > 0) return undefined;
  const area = {
    top: first[2] ? Number(first[2]) : WHOLE_SHEET.top,
    bottom: last[2] ? Number(last[2]) : WHOLE_SHEET.bottom,
    left: first[1] ? columnOf(first[1]) : WHOLE_SHEET.left,
    right: last[1] ? columnOf(last[1]) : WHOLE_SHEET.right,
  };
  if (area.top > area.bottom || area.left > area.right) return undefined;
  return (last[1] ? area.right : area.left) < COLUMNS_MAX ? area : undefined;
}

export const hasCell = ({ top, bottom, left, right }: CellArea, row: number, column: number): boolean =>
  row >= top && row <= bottom && column >= left && column <= right;

export const overlaps = (a: CellArea, b: CellArea): boolean =>
  a.top <= b.bottom && b.top <= a.bottom && a.left <= b.right && b.left <= a.right;
