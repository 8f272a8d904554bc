/**
 * Tells whether the first row of a table names its columns. It does only with evidence: otherwise the first row of a list would be lost.
 */
import { isSpelledNumber } from './number-spellings.ts';
import { looksLikeDate } from './other-spellings.ts';
import { BOOLEAN, kindsOf } from './value-kinds.ts';

/** Words that name a column, in the languages in which people often write headers. As a value they are rare. */
const WORDS = new Set(
  `id no nr key value word name names first last firstname lastname surname title text comment comments note notes description message
   type kind category group status state code url link path file user username customer client email mail e-mail phone telephone
   address street city town zip postcode country region language date day month year time timestamp hour created updated
   price amount total sum count number quantity unit currency size weight age gender score rank color colour brand product item order
   vorname nachname straße strasse ort stadt plz land datum uhrzeit preis betrag menge anzahl summe beschreibung bemerkung telefon
   kunde artikel nom prénom prenom ville pays adresse prix quantité montant téléphone nombre apellido ciudad país calle fecha precio cantidad
   名称 姓名 名字 编号 序号 日期 时间 城市 国家 地址 电话 邮箱 价格 金额 数量 类型 状态 备注 描述`.split(/\s+/),
);

/** What people write where a value is missing. It tells nothing of a column's name. */
const MISSING = /^(#?n\/?a|#\w+!?|\\n|nan|null|none|nil|unknown|-+|\?+|\.+)$/i;
/** customer_id, shipTo, SHIP_TO */
const NAME_OF_PROGRAMS = /^[a-z][a-z0-9]*(_[a-z0-9]+)+$|^[A-Z][A-Z0-9]*(_[A-Z0-9]+)+$|^[a-z]+[0-9]*([A-Z][a-z0-9]+)+$/;
const YEAR = /^(19|20)\d\d$/;

/** As many rows are compared with the first one. */
export const ROWS_COMPARED = 100;
/** Fewer values could all be unlike the first one by chance. */
const VALUES_MIN = 10;

/**
 * @param first the row in question
 * @param below the rows under it, of which the first ones are enough
 * @param named the columns that the query names, in lower case
 */
export function isHeader(first: readonly string[], below: readonly (readonly string[])[], named: ReadonlySet<string>): boolean {
  const cells = first.map((cell) => cell.trim());
  if (cells.some((cell) => named.has(cell.toLowerCase()))) return true;
  // Years are the only numbers that name columns.
  if (cells.some((cell) => isTyped(cell) && !YEAR.test(cell))) return false;
  if (namesTypedValues(first, below)) return true;
  if (cells.some((cell) => WORDS.has(cell.toLowerCase()))) return true;
  if (cells.includes('')) return false;
  return columnsOf(first, below).some(
    ({ name, values }) =>
      isText(name) &&
      ((NAME_OF_PROGRAMS.test(name) && !values.some((value) => NAME_OF_PROGRAMS.test(value))) ||
        (values.length >= VALUES_MIN && (allHave(/\d/, name, values) || allHave(/@/, name, values) || repeat(name, values)))),
  );
}

/** Whether some text of the row is above numbers or dates. */
export function namesTypedValues(first: readonly string[], below: readonly (readonly string[])[]): boolean {
  return columnsOf(first, below).some(({ name, values }) => {
    const known = values.filter((value) => !MISSING.test(value.trim()));
    // A12 above a single 13 may be a value too.
    return isText(name) && (!/\d/.test(name) || values.length >= VALUES_MIN) && known.length > 0 && known.every(isValue);
  });
}

const columnsOf = (first: readonly string[], below: readonly (readonly string[])[]): { name: string; values: string[] }[] =>
  first.map((name, i) => ({ name: name.trim(), values: below.flatMap((row) => (row[i] ? [row[i]] : [])) }));

export const isColumnName = (cell: string): boolean => WORDS.has(cell.toLowerCase()) || NAME_OF_PROGRAMS.test(cell);

/** A number, date or boolean, also in a regional spelling. */
export const isValue = (cell: string): boolean => isTyped(cell) || isSpelledNumber(cell) || looksLikeDate(cell.trim());

const isText = (cell: string): boolean => cell !== '' && !isValue(cell) && !MISSING.test(cell);

/** `t` and `no` are rather text. */
function isTyped(cell: string): boolean {
  const bytes = Buffer.from(cell);
  const kinds = kindsOf(bytes, 0, bytes.length);
  return kinds !== 0 && (cell.length > 3 || (kinds & BOOLEAN) !== 0 || /\d/.test(cell));
}

const allHave = (mark: RegExp, name: string, values: readonly string[]): boolean =>
  !mark.test(name) && values.every((value) => mark.test(value));

/** Each value is there several times, only the first row's is not. */
function repeat(name: string, values: readonly string[]): boolean {
  const counts = new Map<string, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return !counts.has(name) && [...counts.values()].every((count) => count > 1);
}
