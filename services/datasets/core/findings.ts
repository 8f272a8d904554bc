/** Turns what was found in many files into one note for each cause. */
import { asWarnings, joinNotes, type Notes } from '../../base/notes.ts';
import { quantity } from '../../base/units.ts';

export interface Finding {
  cause: string;
  path: string;
  /** A sentence about this file. */
  text: string;
  advice?: string;
  isWarning: boolean;
}

const NAMES_SHOWN = 10;

export const listNames = (names: readonly string[]): string =>
  names.slice(0, NAMES_SHOWN).join(', ') + (names.length > NAMES_SHOWN ? `, and ${names.length - NAMES_SHOWN} more` : '');

export function groupByCause<Item extends { cause: string }>(items: readonly Item[]): [Item, ...Item[]][] {
  const groups = new Map<string, [Item, ...Item[]]>();
  for (const item of items) {
    const group = groups.get(item.cause);
    if (group) group.push(item);
    else groups.set(item.cause, [item]);
  }
  return [...groups.values()];
}

export const notesOfFindings = (findings: readonly Finding[]): Notes => joinNotes(...groupByCause(findings).map(noteOf));

function noteOf(group: [Finding, ...Finding[]]): Notes {
  const [{ text, advice, isWarning }] = group;
  const others = new Set(group.map(({ path }) => path)).size - 1;
  const notes = [`${text}${others > 0 ? ` (likewise in ${quantity(others, 'other file')})` : ''}${advice ? `; ${advice}` : ''}`];
  return isWarning ? asWarnings(notes) : { notes };
}
