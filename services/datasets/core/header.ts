/** Detects whether a table's first row is a header. It needs positive evidence, or the first row of a headerless file would be lost. */

import { looksLikeDate } from './conversion-hints.ts';
import { isLocaleNumber } from './number-spellings.ts';
import { BOOLEAN, kindsOf } from './value-kinds.ts';

/** Common column names in several languages, which rarely occur as values. */
const HEADER_WORDS = new Set(
  `column0 id no nr key value word name names first last firstname lastname surname title text comment comments note notes description message
   type kind category group status state code url link path file user username customer client email mail e-mail phone telephone
   address street city town zip postcode country region language date day month year time timestamp hour created updated
   price amount total sum count number quantity unit currency size weight age gender score rank color colour brand product item order
   vorname nachname straße strasse ort stadt plz land datum uhrzeit preis betrag menge anzahl summe beschreibung bemerkung telefon
   kunde artikel nom prénom prenom ville pays adresse prix quantité montant téléphone nombre apellido ciudad país calle fecha precio cantidad
   名称 姓名 名字 编号 序号 日期 时间 城市 国家 地址 电话 邮箱 价格 金额 数量 类型 状态 备注 描述`.split(/\s+/),
);

/** Placeholders for missing values, which are no evidence of a header. */
const MISSING = /^(#?n\/?a|#\w+!?|\\n|nan|null|none|nil|unknown|-+|\?+|\.+)$/i;
/** Identifiers such as customer_id, shipTo and SHIP_TO. */
const IDENTIFIER = /^[a-z][a-z0-9]*(_[a-z0-9]+)+$|^[A-Z][A-Z0-9]*(_[A-Z0-9]+)+$|^[a-z]+[0-9]*([A-Z][a-z0-9]+)+$/;
export const YEAR = /^(19|20)\d\d$/;

/** Number of rows compared with the first one. */
export const ROWS_COMPARED = 100;
/** Minimum number of values for comparing a column with its first cell. Fewer could all differ from that cell by chance. */
const VALUES_MIN = 10;

/** Whether `first` is a header for the rows `below`; a few suffice. `named`: the columns that the query references, in lowercase. */
export function isHeader(first: readonly string[], below: readonly (readonly string[])[], named: ReadonlySet<string>): boolean {
  const cells = first.map((cell) => cell.trim());
  if (cells.some((cell) => named.has(cell.toLowerCase()))) return true;
  // Years are the only numbers accepted as column names.
  if (cells.some((cell) => hasSqlFormat(cell) && !YEAR.test(cell))) return false;
  if (isTextAboveValues(first, below)) return true;
  if (cells.some((cell) => HEADER_WORDS.has(cell.toLowerCase()))) return true;
  if (cells.includes('')) return false;
  return columnsOf(first, below).some(
    ({ name, values }) =>
      isText(name) &&
      ((IDENTIFIER.test(name) && !values.some((value) => IDENTIFIER.test(value))) ||
        (values.length >= VALUES_MIN && (allHave(/\d/, name, values) || allHave(/@/, name, values) || allRepeat(name, values)))),
  );
}

/** Whether a file's only row is a header: it has only distinct names, although `others`, the rows of another file, have numbers or dates. */
export function isHeaderWithoutRows(row: readonly string[], others: readonly (readonly string[])[]): boolean {
  const cells = row.map((cell) => cell.trim());
  if (!cells.every(isText) || new Set(cells).size < cells.length || others.length === 0) return false;
  if (cells.length === others[0]!.length) return isTextAboveValues(cells, others);
  return columnsOf(others[0]!, others).some(({ values }) => values.length > 0 && values.every(isTypedValue));
}

/** Whether the row has a text cell above a column of numbers or dates. */
export function isTextAboveValues(first: readonly string[], below: readonly (readonly string[])[]): boolean {
  return columnsOf(first, below).some(({ name, values }) => {
    const known = values.filter((value) => !isMissing(value));
    // A cell such as A12 above a single 13 may be data too.
    return isText(name) && (!/\d/.test(name) || values.length >= VALUES_MIN) && known.length > 0 && known.every(isTypedValue);
  });
}

const columnsOf = (first: readonly string[], below: readonly (readonly string[])[]): { name: string; values: string[] }[] =>
  first.map((name, i) => ({ name: name.trim(), values: below.flatMap((row) => (row[i] ? [row[i]] : [])) }));

export const isMissing = (cell: string): boolean => MISSING.test(cell.trim());

export const isColumnName = (cell: string): boolean => HEADER_WORDS.has(cell.toLowerCase()) || IDENTIFIER.test(cell);

/** Whether a cell is a number, date or boolean, including locale formats. */
export const isTypedValue = (cell: string): boolean => hasSqlFormat(cell) || isLocaleNumber(cell) || looksLikeDate(cell.trim());

export const isText = (cell: string): boolean => cell !== '' && !isTypedValue(cell) && !MISSING.test(cell);

/** Short booleans such as `t` and `no` count as text. */
function hasSqlFormat(cell: string): boolean {
  const bytes = Buffer.from(cell);
  const kinds = kindsOf(bytes, 0, bytes.length);
  return kinds !== 0 && (cell.length > 3 || (kinds & BOOLEAN) !== 0 || /\d/.test(cell));
}

const allHave = (pattern: RegExp, name: string, values: readonly string[]): boolean =>
  !pattern.test(name) && values.every((value) => pattern.test(value));

/** Whether every value occurs several times, while the first row's never does. */
function allRepeat(name: string, values: readonly string[]): boolean {
  const counts = new Map<string, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return !counts.has(name) && [...counts.values()].every((count) => count > 1);
}
