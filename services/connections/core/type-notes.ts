/** What a mirror says about the types of a copy's columns, with the lines of the document that change them. */
import { asWarnings, joinNotes, type Notes } from '../../base/notes.ts';
import { quantity } from '../../base/units.ts';
import type { OddColumn, RowsRead, SourceColumn } from '../mirror-contract.ts';
import { USUAL_DECIMAL } from './fit-decimal.ts';
import { patternOf } from './name-patterns.ts';
import { kindOf } from './set-types.ts';

const TEXT_TYPES = /^((text|character|character varying|bpchar|citext|name|null)(\(\d+\))?|"char")(\[\])?$/;

export interface CopyNames {
  /** Such as `shop.lines`. */
  copy: string;
  /** The table at the source, without its schema. */
  source: string;
}

function entryOf(field: string, table: string, column: string, value: string): string {
  const pattern = patternOf([table, column]);
  return `${field}: { ${/^\w+\.\w+$/.test(pattern) ? pattern : JSON.stringify(pattern)}: ${value} }`;
}

const invalidEntry = (table: string, { name }: SourceColumn): string => entryOf('invalid', table, name, 'null');
const typesEntry = (table: string, { name, isList }: SourceColumn, type: string): string =>
  entryOf('types', table, name, `"${type.toLowerCase()}${isList ? '[]' : ''}"`);

/** For a value that the copy's type can't hold. */
export function refusalAdvice(table: string, column: SourceColumn): string {
  const choices = column.hasSetType ? 'correct it or "types"' : 'correct it';
  return `${choices}, or copy such values as null with ${invalidEntry(table, column)} in the mirror's input`;
}

/** @param reads the counts of each read of the table's rows */
export function nulledWarnings(copy: string, reads: readonly RowsRead['nulled'][]): string[] {
  const totals = new Map<string, number>();
  for (const [column, count] of reads.flatMap((counts) => Object.entries(counts))) totals.set(column, (totals.get(column) ?? 0) + count);
  return [...totals].map(
    ([column, count]) => `${copy}.${column} has null for ${quantity(count, 'invalid value')} in the rows that this run has read`,
  );
}

const shownType = (type: string): string => (type === 'VARCHAR' ? 'text' : type);

/** Why a value has decided the column's type, and what prevents that. */
function causeOf(table: string, column: SourceColumn): string {
  const { key, value = 'a value of many digits', steadyType } = column.oddValue!;
  const types = typesEntry(table, column, steadyType);
  const cure = /NaN|Infinity/.test(value)
    ? `add ${types} and ${invalidEntry(table, column)} to the mirror's input, which round its values and copy this one as null`
    : `add ${types} to the mirror's input, which rounds its values`;
  return `because ${key ? `the row with ${key}` : 'a row'} has ${value}. For a type that no value changes, ${cure}`;
}

export const oddColumnsOf = ({ copy, source }: CopyNames, columns: readonly SourceColumn[]): OddColumn[] =>
  columns
    .filter(({ oddValue }) => oddValue)
    .map((column) => ({
      name: column.name,
      type: column.type,
      sentence: `${copy}.${column.name} has the type ${shownType(column.type)}, ${causeOf(source, column)}`,
    }));

function fittedNotes(names: CopyNames, column: SourceColumn, before: string | undefined): Notes {
  const { name, type, oddValue } = column;
  // Numbers as text give wrong results without an error, so each run warns of them.
  const staysText = before === type && type === 'VARCHAR';
  if (before === undefined || staysText) return asWarnings(oddColumnsOf(names, [column]).map(({ sentence }) => sentence));
  if (before === type) return {};
  const why = oddValue ? causeOf(names.source, column) : 'which fits its present values';
  return asWarnings([`${names.copy}.${name} changes its type from ${shownType(before)} to ${shownType(type)}, ${why}`]);
}

function textNotes({ copy, source }: CopyNames, columns: readonly SourceColumn[]): Notes {
  const warnings: string[] = [];
  const others: string[] = [];
  for (const column of columns) {
    const type = ({ interval: 'INTERVAL', decimal: USUAL_DECIMAL } as Record<string, string>)[kindOf(column)];
    const cure = type && `To sort it or calculate with it, add ${typesEntry(source, column, type)} to the mirror's input`;
    if (cure) warnings.push(`${copy}.${column.name} (${column.sourceType}) arrives as text, in which 9 is greater than 10. ${cure}`);
    else others.push(`${column.name} (${column.sourceType})`);
  }
  return joinNotes(
    asWarnings(warnings),
    others.length > 0 ? [`${copy} has text in ${others.join(', ')}, which sorts by its characters`] : [],
  );
}

/** @param before the columns that the copy has had so far */
export function typeNotes(names: CopyNames, columns: readonly SourceColumn[], before: readonly { name: string; type: string }[]): Notes {
  const typesBefore = new Map(before.map(({ name, type }) => [name, type]));
  const arrivesAsText = ({ type, sourceType, hasSetType, isFitted }: SourceColumn): boolean =>
    type === 'VARCHAR' && !hasSetType && !isFitted && !TEXT_TYPES.test(sourceType);
  const isNewText = (column: SourceColumn): boolean => arrivesAsText(column) && !typesBefore.get(column.name)?.startsWith('VARCHAR');
  return joinNotes(
    ...columns.filter(({ isFitted }) => isFitted).map((column) => fittedNotes(names, column, typesBefore.get(column.name))),
    textNotes(names, columns.filter(isNewText)),
  );
}
