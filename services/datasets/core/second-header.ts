import type { ColumnKinds } from './column-kinds.ts';
import type { CsvCells } from './csv-cells.ts';
import type { CsvStart } from './csv-start.ts';
import { isHeader } from './header.ts';
import { kindsOf } from './value-kinds.ts';

/**
 * Whether a row in the middle of a CSV file looks like a header, as when the file has two tables or was concatenated. The row is still read as data,
 * with a notice. `kinds`: the types that each column's values have fitted so far; `kindsOf` is 0 for plain text. `isBelowBlank`: blank lines precede
 * the row.
 */
export function isSecondHeader(cells: CsvCells, bytes: Uint8Array, { header, rows }: CsvStart, kinds: readonly ColumnKinds[]): boolean {
  const headerNames = header ? rows[0]! : [];
  if (!cells.isBelowBlank && (headerNames.length < 2 || cells.ends[0]! - cells.starts[0]! !== Buffer.byteLength(headerNames[0]!)))
    return false;
  const texts = cells.texts(bytes);
  if (headerNames.length > 1 && headerNames.every((name, i) => name === texts[i])) return true;
  if (!cells.isBelowBlank) return false;
  const isText = texts.every((text) => text === '' || kindsOf(Buffer.from(text), 0, Buffer.byteLength(text)) === 0);
  const names = new Set(headerNames.map((name) => name.trim().toLowerCase()));
  // An empty cell, as beside a footnote, repeats no name.
  names.delete('');
  return isText && (kinds.some(({ values, isText }, i) => values > 0 && !isText && Boolean(texts[i])) || isHeader(texts, [], names));
}
