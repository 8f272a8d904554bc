/**
 * Decides the type of each column of a CSV table from statistics of its values (`kinds`), with notices for the user. Numbers and dates may be in a
 * locale's format (a *spelling*); a column that is parsed in one records it as `written`. A column that stays text records the value that made it
 * text (`because`). It may also record the type that it gets if a query calculates with it (`also`), and that type's spelling (`alsoWritten`).
 */

import { asWarnings, joinNotes, type Notes } from '../../base/notes.ts';
import type { TableColumn, TableOptions } from '../contract.ts';
import type { ColumnKinds } from './column-kinds.ts';
import { AMBIGUOUS_DOTS } from './conversion-hints.ts';
import { listNames } from './findings.ts';
import { withGivenFormat } from './given-spelling.ts';
import { READING_HINTS } from './reading-hints.ts';
import { sqlName } from './sql-name.ts';
import { type InferredColumn, notesOnText } from './text-notes.ts';

export interface FoundColumn {
  name: string;
  kinds: ColumnKinds;
}

/**
 * @param delimiters the delimiters of all files. Files with different delimiters may also use different number formats
 * @param oddRows the locations of rows that have a warning of their own. What their values do to a column needs no further note
 */
export function csvColumns(
  found: readonly FoundColumn[],
  delimiters: ReadonlySet<string>,
  options: TableOptions,
  oddRows: readonly string[],
): { columns: TableColumn[] } & Notes {
  const mayInfer = options.decimal === undefined && options.thousands === undefined && delimiters.size === 1;
  const decimal = mayInfer ? sharedDecimalSeparator(found) : undefined;
  const inferred = found.map(({ name, kinds }) => ({
    kinds,
    column: withGivenFormat((mayInfer && localeNumberColumn(name, kinds, decimal)) || plainColumn(name, kinds), kinds, options),
  }));
  const converted = inferred.flatMap(({ column: { name, type, written } }) => (written ? [`${name} ${type}`] : []));
  const given = new Set(Object.keys(options.types ?? {}).map((name) => name.toLowerCase()));
  const guessed = inferred.filter(({ column }) => !column.written && !given.has(column.name.toLowerCase()));
  const isExplained = ({ column: { because } }: InferredColumn): boolean => oddRows.some((row) => because?.endsWith(` in ${row}`));
  const noteOnColumns = (matches: (column: TableColumn, kinds: ColumnKinds) => unknown, text: (first: TableColumn) => string): string[] => {
    const matching = guessed.flatMap(({ column, kinds }) => (kinds.values > 0 && matches(column, kinds) ? [column] : []));
    return matching[0] ? [`${listNames(matching.map(({ name }) => name))}: ${text(matching[0])}`] : [];
  };
  const isSheet = found.some(({ kinds }) => kinds.valueCells > 0);
  const thousandsHint = isSheet ? READING_HINTS.thousandsInSheet : READING_HINTS.thousands;
  const notes = joinNotes(
    noteOnColumns(
      ({ also = '', alsoWritten }) => !alsoWritten && /^(DOUBLE|DECIMAL)/.test(also),
      (first) => `text, because numbers are written in several ways, such as 1.5 and 1.50; to compare them, write ${castOf(first)}`,
    ),
    noteOnColumns(
      ({ also = '' }) => also.startsWith('TIMESTAMP'),
      (first) => `text, because times are written in another way than 2024-12-31 23:59:59; to compare them, write ${castOf(first)}`,
    ),
    noteOnColumns(
      (column, kinds) => hasNumbersOfBothKinds({ column, kinds }),
      ({ because }) => `text among its number cells, such as ${because}, is read as numbers too`,
    ),
    notesOnText(guessed.filter((each) => !hasNumbersOfBothKinds(each) && (each.column.alsoWritten || !isExplained(each)))),
    asWarnings(
      noteOnColumns(
        ({ type }, { spellings, valueCells }) =>
          mayInfer && spellings.isAmbiguous && (valueCells > 0 ? type !== 'VARCHAR' : delimiters.has(';') && type.startsWith('DECIMAL')),
        () => `read with a decimal point; if the dots separate thousands, ${thousandsHint.job}`,
      ),
    ),
    converted.length > 0 ? [`read in the given spelling: ${converted.join(', ')}`] : [],
    noteOnColumns(
      ({ type, isMixed }) => type === 'VARCHAR' && isMixed,
      () => '5 and 5.0 are the same number, and both are read as 5',
    ),
  );
  const numeric = new Set(guessed.filter(hasNumbersOfBothKinds));
  return { columns: inferred.map((each) => (numeric.has(each) ? asNumbers(each.column) : each.column)), ...notes };
}

/** Whether a column has number cells, and text in a locale's format. As text, its numbers would have two spellings. */
const hasNumbersOfBothKinds = ({ column, kinds }: InferredColumn): boolean => column.alsoWritten !== undefined && kinds.valueCells > 0;

const asNumbers = ({ name, alsoWritten }: TableColumn): TableColumn => ({ name, type: 'DOUBLE', written: alsoWritten });

function plainColumn(name: string, kinds: ColumnKinds): TableColumn {
  const { type, isMixed, example } = kinds;
  const { found: dates, times } = kinds.dates;
  const because = type.type === 'VARCHAR' && example ? textBecause(example, kinds) : {};
  return { name, ...type, ...(isMixed ? { isMixed } : {}), ...because, ...(dates && { dates }), ...(times && { times }) };
}

const textBecause = (because: string, { valueCells }: ColumnKinds): Pick<TableColumn, 'because' | 'hasValueCells'> => ({
  because,
  ...(valueCells > 0 && { hasValueCells: true }),
});

/** The decimal separator common to all columns with unambiguous locale-formatted numbers. */
function sharedDecimalSeparator(found: readonly FoundColumn[]): string | undefined {
  const numbers = found.flatMap(({ kinds }) => (kinds.isText ? (kinds.spellings.numbers() ?? []) : []));
  const separators = new Set(numbers.flatMap(({ spelling, type }) => (type === 'BIGINT' ? [] : [spelling.decimal])));
  return separators.size === 1 ? [...separators][0] : undefined;
}

/** A column of locale-formatted numbers stays text, so that its values are returned as written. @returns undefined for other columns */
function localeNumberColumn(name: string, kinds: ColumnKinds, decimal: string | undefined): TableColumn | undefined {
  const { isText, example, spellings, valueCells, valueCellType } = kinds;
  if (valueCells > 0 && valueCellType !== 'DOUBLE') return undefined;
  // SQL would read 1.000 as 1, which is unlikely in a table with decimal commas.
  if (!isText && !(spellings.isAmbiguous && decimal === ',')) return undefined;
  const numbers = spellings.numbers(decimal);
  if (!numbers) return undefined;
  if (!isText) return { name, type: 'VARCHAR', ...textBecause(AMBIGUOUS_DOTS, kinds) };
  return { name, type: 'VARCHAR', also: numbers.type, alsoWritten: numbers.spelling, because: example };
}

const castOf = ({ name, also = '' }: TableColumn): string =>
  `${sqlName(name)}::${also.toLowerCase().replace('timestamp with time zone', 'timestamptz')}`;

/** Makes a column of regional numbers, such as `1.234,50`, numeric. Other columns stay as they are. */
export const withRegionalNumbers = (column: TableColumn): TableColumn =>
  column.alsoWritten ? { ...column, type: column.also!, written: column.alsoWritten, isNeeded: true } : column;
