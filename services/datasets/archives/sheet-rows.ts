/** Streams the rows of a worksheet that have a value. */
import { DatasetError } from '../contract.ts';
import { type NumberStyle, numberText, serialOf } from './cell-text.ts';
import { parseBlocks, RichText, unescaped } from './xml.ts';
import type { ZipEntry } from './zip.ts';

export interface SheetContext {
  /** The file and the sheet, for messages. */
  where: string;
  strings: readonly string[];
  styles: readonly NumberStyle[];
  is1904: boolean;
  /** A formula without a result counts as a value. */
  isLenient?: boolean;
}

export interface SheetRow {
  /** From 1, as Excel shows it. */
  number: number;
  /** Sparse, by column from 0. */
  cells: string[];
}

interface Cell {
  type: string;
  style: number;
  value: string;
  hasFormula: boolean;
}

const COLUMNS_MAX = 16_384;
const PLAIN: NumberStyle = { kind: 'number' };

export const columnName = (column: number): string =>
  (column >= 26 ? columnName(Math.floor(column / 26) - 1) : '') + String.fromCharCode(65 + (column % 26));

function columnOf(reference: string): number {
  let column = 0;
  for (let i = 0; reference.charCodeAt(i) >= 65; i++) column = 26 * column + (reference.charCodeAt(i) & 31);
  return column - 1;
}

/** Errors: InputCorrupt. */
export async function* sheetRows(entry: ZipEntry, context: SheetContext): AsyncGenerator<SheetRow[]> {
  const [rows, inline] = [[] as SheetRow[], new RichText()];
  let row: SheetRow = { number: 0, cells: [] };
  let [column, cell, isInValue] = [-1, undefined as Cell | undefined, false];
  const refuse = (problem: string): never => {
    throw new DatasetError('InputCorrupt', `${context.where}, cell ${columnName(column)}${row.number}: ${problem}`);
  };

  function textOf({ type, style, value, hasFormula }: Cell): string {
    if (type === 'inlineStr') return inline.take();
    if (type === 'str') return unescaped(value);
    if (value === '' && hasFormula)
      return context.isLenient ? '=' : refuse('its formula has no stored result; open the workbook in a spreadsheet program, and save it');
    if (value === '' || type === 'e') return value;
    if (type === 's') return context.strings[Number(value)] ?? refuse('its text is missing, so the file is damaged');
    if (type === 'b') return String(value === '1' || value === 'true');
    const shown = context.styles[style] ?? PLAIN;
    if (type !== 'd') return numberText(value.trim(), shown, context.is1904);
    const serial = serialOf(value, context.is1904);
    return serial >= 0 ? numberText(String(serial), shown.kind === 'number' ? { kind: 'datetime' } : shown, context.is1904) : value;
  }

  const blocks = parseBlocks(entry, {
    open(name, { r, t = 'n', s }) {
      if (name === 'row') [row, column] = [{ number: Number(r ?? row.number + 1), cells: [] }, -1];
      else if (name === 'c') {
        column = r === undefined ? column + 1 : columnOf(r);
        if (!(column >= 0 && column < COLUMNS_MAX))
          throw new DatasetError('InputCorrupt', `${context.where} is damaged: it has a cell ${r}`);
        cell = { type: t, style: Number(s ?? 0), value: '', hasFormula: false };
      } else if (!cell) return;
      else if (name === 'v') isInValue = true;
      else if (name === 'f') cell.hasFormula = true;
      else inline.enter(name, true);
    },
    text(text) {
      if (isInValue) cell!.value += text;
      else inline.add(text);
    },
    close(name) {
      if (name === 'v') isInValue = false;
      else if (name === 'c' && cell) {
        const text = textOf(cell);
        if (text !== '') row.cells[column] = text;
        cell = undefined;
      } else if (name === 'row' && row.cells.length > 0) rows.push(row);
      else inline.enter(name, false);
    },
  });
  for await (const _ of blocks) yield rows.splice(0);
}
