import { joinNotes, type Notes } from '../../../services/base/notes.ts';

/** A database with one cause in each of its tables must not fill the job's history. */
const NOTES_MAX = 100;

export function limitedNotes({ notes = [], warnings = [] }: Notes): Notes {
  const first = (list: string[], what: string): string[] =>
    list.length > NOTES_MAX ? [...list.slice(0, NOTES_MAX), `and ${list.length - NOTES_MAX} more ${what}`] : list;
  const warned = first(warnings, 'warnings');
  const others = notes.filter((note) => !warnings.includes(note));
  const plain = first(others, 'notes');
  return joinNotes({ notes: [...warned, ...plain], warnings: warned });
}
