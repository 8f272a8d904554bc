/** Tells the user of columns that are text although their values look like numbers or dates. Columns with one cause share a note. */
import { asWarnings, joinNotes, type Notes } from '../../base/notes.ts';
import type { TableColumn } from '../contract.ts';
import type { ColumnKinds } from './column-kinds.ts';
import { AMBIGUOUS_DOTS, conversionOf, exampleIn } from './conversion-hints.ts';
import { groupByCause, listNames } from './findings.ts';
import { onlyFormatOf } from './regional-dates.ts';

export interface InferredColumn {
  column: TableColumn;
  kinds: ColumnKinds;
}

interface TextCause {
  name: string;
  cause: string;
  /** Follows the names. @param pronoun stands for them */
  text(pronoun: 'it' | 'them'): string;
  isWarning: boolean;
}

export const notesOnText = (columns: readonly InferredColumn[]): Notes =>
  joinNotes(...groupByCause(columns.flatMap((each) => causeOf(each) ?? [])).map(noteOf));

function noteOf(group: [TextCause, ...TextCause[]]): Notes {
  const notes = [`${listNames(group.map(({ name }) => name))}: ${group[0].text(group.length > 1 ? 'them' : 'it')}`];
  return group.some(({ isWarning }) => isWarning) ? asWarnings(notes) : { notes };
}

function causeOf({ column, kinds }: InferredColumn): TextCause | undefined {
  const { name, because, alsoWritten, dates } = column;
  if (because === undefined) return undefined;
  if (alsoWritten) {
    const cause = `numbers with a decimal ${alsoWritten.decimal === ',' ? 'comma' : 'point'}`;
    const text = (): string => `${cause}, such as "${exampleIn(because)}"; a query that only selects them gets the text as it is written`;
    return { name, cause, text, isWarning: false };
  }
  const format = dates && onlyFormatOf(dates);
  if (format) {
    const text = (): string => `dates in the format ${format}; a query that only selects them gets the text as it is written`;
    return { name, cause: format, text, isWarning: false };
  }
  const otherType = kinds.valueCellType ?? kinds.before;
  const conversion = conversionOf(column, otherType, 2 * kinds.valueCells >= kinds.values);
  if (!conversion) return undefined;
  return {
    name,
    cause: conversion.cause,
    text: (pronoun) => `text, because ${conversion.reason}; to compare ${pronoun}, ${conversion.advice}`,
    // Nobody expects a column that begins with numbers or dates to sort as text.
    isWarning: otherType !== undefined || because === AMBIGUOUS_DOTS,
  };
}
