/** Streams the rows of a worksheet that have a value. */
import { DatasetError } from '../contract.ts';
import { COLUMNS_MAX, columnName, columnOf } from '../core/cell-area.ts';
import { numberCell, type SheetCell, serialOf, textCell, valueCell } from './cell-values.ts';
import type { NumberStyle } from './number-formats.ts';
import { parseBlocks, RichText, unescaped } from './xml.ts';
import type { ZipEntry } from './zip.ts';

export interface SheetContext {
  /** The file and the sheet, for messages. */
  where: string;
  strings: readonly string[];
  styles: readonly NumberStyle[];
  is1904: boolean;
  /** Other cells count as empty, whatever they hold. */
  isRead(row: number, column: number): boolean;
  /** Gets each formula's stored result. A formula without one counts as a value, unless this throws. */
  onFormula(cell: string, result: string | undefined): void;
}

export interface SheetRow {
  /** From 1, as Excel shows it. */
  number: number;
  /** Sparse, by column from 0. */
  cells: SheetCell[];
}

interface StoredCell {
  type: string;
  style: number;
  /** Absent if the cell has no element for it. */
  value: string | undefined;
  hasFormula: boolean;
}

const PLAIN: NumberStyle = { kind: 'number' };

/** Errors: InputCorrupt. */
export async function* sheetRows(entry: ZipEntry, context: SheetContext): AsyncGenerator<SheetRow[]> {
  const rows: SheetRow[] = [];
  const inline = new RichText();
  let row: SheetRow = { number: 0, cells: [] };
  let column = -1;
  let stored: StoredCell | undefined;
  let isInValue = false;
  const reference = (): string => `${columnName(column)}${row.number}`;

  function cellOf({ type, style, value, hasFormula }: StoredCell, inlineText: string): SheetCell {
    if (inlineText !== '') return textCell(inlineText);
    // Only a formula that gives text can have an empty result.
    const result = type === 'str' || type === 'inlineStr' ? value : value || undefined;
    if (hasFormula) context.onFormula(reference(), result);
    if (result === undefined) return textCell(hasFormula ? '=' : '');
    if (type === 'str' || type === 'inlineStr' || type === 'e') return textCell(unescaped(result));
    if (type === 's') return textCell(sharedString(Number(result)));
    if (type === 'b') return valueCell(String(result === '1' || result === 'true'));
    const shown = context.styles[style] ?? PLAIN;
    if (type !== 'd') return numberCell(result.trim(), shown, context.is1904);
    const serial = serialOf(result, context.is1904);
    return serial >= 0
      ? numberCell(String(serial), shown.kind === 'number' ? { kind: 'datetime' } : shown, context.is1904)
      : textCell(result);
  }

  function sharedString(index: number): string {
    const text = context.strings[index];
    if (text !== undefined) return text;
    throw new DatasetError('InputCorrupt', `${context.where}, cell ${reference()}: its text is missing, so the file is damaged`);
  }

  function endCell(ended: StoredCell): void {
    const inlineText = inline.take();
    if (!context.isRead(row.number, column)) return;
    const cell = cellOf(ended, inlineText);
    if (cell.text !== '') row.cells[column] = cell;
  }

  const blocks = parseBlocks(entry, {
    open(name, { r, t = 'n', s }) {
      if (name === 'row') {
        row = { number: Number(r ?? row.number + 1), cells: [] };
        column = -1;
      } else if (name === 'c') {
        column = r === undefined ? column + 1 : columnOf(r);
        if (!(column >= 0 && column < COLUMNS_MAX))
          throw new DatasetError('InputCorrupt', `${context.where} is damaged: it has a cell ${r}`);
        // Only the cells need to have the row's number.
        if (r !== undefined && row.cells.length === 0) row.number = Number(/\d+/.exec(r)?.[0] ?? row.number);
        stored = { type: t, style: Number(s ?? 0), value: undefined, hasFormula: false };
      } else if (!stored) return;
      else if (name === 'f') stored.hasFormula = true;
      else if (name === 'v') {
        isInValue = true;
        stored.value = '';
      } else {
        // An inline string is a result too, even an empty one.
        if (name === 'is') stored.value ??= '';
        inline.enter(name, true);
      }
    },
    text(text) {
      if (isInValue) stored!.value += text;
      else inline.add(text);
    },
    close(name) {
      if (name === 'v') isInValue = false;
      else if (name === 'c' && stored) {
        endCell(stored);
        stored = undefined;
      } else if (name === 'row' && row.cells.length > 0) rows.push(row);
      else inline.enter(name, false);
    },
  });
  for await (const _ of blocks) yield rows.splice(0);
}
