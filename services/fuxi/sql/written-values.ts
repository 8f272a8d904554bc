import { numberPattern } from '../../tables/client.ts';
import type { Spelling, TableColumn } from '../../tables/contract.ts';
import { quoted } from './database.ts';

/** @param text SQL for a value as it is written. @returns SQL for the date or number. It fails for a value in another spelling */
export function fromSpelling(text: string, { name, type }: TableColumn, spelling: Spelling): string {
  const value = `trim(${text})`;
  const [read, wanted] =
    'dateFormat' in spelling
      ? [`try_strptime(${value}, ${quoted(spelling.dateFormat)})`, `date in the format ${spelling.dateFormat}`]
      : [numberIn(value, type, spelling), `${type} in the given spelling`];
  const failure = `error(${quoted(`column ${name}: `)} || ${text} || ${quoted(` is no ${wanted}`)})`;
  return `case when ${text} is not null then coalesce(${read}, ${failure}) end`;
}

function numberIn(value: string, type: string, spelling: Extract<Spelling, { decimal: string }>): string {
  const plain = `replace(replace(${value}, ${quoted(spelling.thousands)}, ''), ${quoted(spelling.decimal)}, '.')`;
  return `case when regexp_full_match(${value}, ${quoted(numberPattern(spelling, type))}) then ${plain} end`;
}
