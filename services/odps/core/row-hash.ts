/**
 * A 128-bit hash of a row, by which the rows of two tables are compared. Each comparison draws a new salt, so no values collide more often than
 * others. Among n rows, two different ones get the same hash with a probability below n² / 2^128: less than 10^-20 for a billion rows. With 64 bits,
 * that would be 5%.
 *
 * SHA-256 of a row's text takes twice as long as writing the row. DuckDB's `hash` is quick, but gives equal hashes to 0 and -1 as HUGEINT, and to many
 * texts that differ in two characters. It is a bijection only on values of up to 64 bits. So each of those is mixed with its own salt, as in
 * tabulation hashing, and all other values go through one salted MD5.
 */

import { parseType } from '../../base/column-type.ts';
import { quoted, quotedName } from '../../base/sql-quote.ts';
import { storedSql } from '../../base/stored-type.ts';
import { hasEarlierForm } from './column-form.ts';
import type { TableColumn } from './table-columns.ts';

/** Draws 64 random bits. */
export type DrawSalt = () => bigint;

/** Gives a relation with the columns `ids`, and the halves of the hash as `low` and `high`. */
export type HashRows = (rows: string, ids: string) => string;

const FITS_64_BITS =
  /^(U?(TINYINT|SMALLINT|INTEGER|BIGINT)|BOOLEAN|DATE|TIME|TIMESTAMP( WITH TIME ZONE|_[MN]?S)?|DECIMAL\((\d|1[0-8]),.*)$/;
const FLOATING = /^(FLOAT|DOUBLE)$/;
const LOW_BITS = 2n ** 64n - 1n;

export function createRowHash(columns: readonly TableColumn[], drawSalt: DrawSalt): HashRows {
  const values: string[] = [];
  const words: string[] = [];
  const texts: string[] = [];
  for (const [i, column] of columns.entries()) {
    const value = `c${i}`;
    const isFloating = FLOATING.test(column.type);
    const isWord = isFloating || FITS_64_BITS.test(column.type);
    values.push(`${isWord ? quotedName(column.name) : textSql(column)} as ${value}`);
    // A text's length tells where it ends, and whether it is null.
    words.push(isWord ? value : `strlen(${value})`);
    if (!isWord) texts.push(value);
    // `hash` takes -0.0 for 0.0.
    if (isFloating) words.push(`signbit(${value})`);
  }
  const salt = (): string => `${drawSalt()}::ubigint`;
  const ofWord = (word: string): string => `if(${word} is null, ${salt()}, hash(xor(hash(${word}), ${salt()})))`;
  const half = (ofTexts: string): string => `hash(${xorSql([`(${ofTexts})::ubigint`, ...words.map(ofWord)])})`;
  const digest = `md5_number(concat(${[quoted(drawSalt().toString(36)), ...texts]}))`;
  const halves = `${half(`digest & ${LOW_BITS}::uhugeint`)} as low, ${half('digest >> 64::uhugeint')} as high`;
  return (rows, ids) => `(select ${ids}, ${halves} from (select *, ${digest} as digest from (select ${ids}, ${values} from ${rows})))`;
}

/** The text of the stored form, because that of a union or a variant leaves out its type. */
function textSql(column: TableColumn): string {
  const form = hasEarlierForm(column) ? 'transit' : 'table';
  return `cast(${storedSql(quotedName(column.name), parseType(column.type), form)} as varchar)`;
}

/** A balanced tree, since DuckDB limits the depth of expressions. */
function xorSql(terms: readonly string[]): string {
  if (terms.length === 1) return terms[0]!;
  const middle = terms.length >> 1;
  return `xor(${xorSql(terms.slice(0, middle))}, ${xorSql(terms.slice(middle))})`;
}
