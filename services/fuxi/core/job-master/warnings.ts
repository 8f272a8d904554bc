/** People see what may make a job's result wrong before its other notes, and once for each cause. */

import type { Notes } from '../../../base/notes.ts';
import type { JobNotes } from '../../contract.ts';

const NAMED_MAX = 3;

/** Merges the warnings that differ only in the task with which they begin. */
export function groupWarnings(warnings: readonly string[], tasks: readonly string[]): string[] {
  const tasksByCause = new Map<string, string[]>();
  for (const warning of new Set(warnings)) {
    const task = tasks.find((name) => warning.startsWith(`${name}: `));
    const cause = task === undefined ? warning : warning.slice(`${task}: `.length);
    tasksByCause.set(cause, (tasksByCause.get(cause) ?? []).concat(task ?? []));
  }
  return [...tasksByCause].map(([cause, names]) => (names.length > 0 ? `${briefly(names)}: ${cause}` : cause));
}

const briefly = (names: readonly string[]): string =>
  names.slice(0, NAMED_MAX).join(', ') + (names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '');

export function jobNotesOf({ notes = [], warnings = [] }: Notes, tasks: readonly string[]): JobNotes {
  const warned = new Set(warnings);
  return {
    warnings: groupWarnings(warnings, tasks),
    ...(notes.length > 0 && { notes }),
    ...(warned.size > 0 && { warningIndexes: notes.flatMap((note, i) => (warned.has(note) ? i : [])) }),
  };
}

/** The notes that no warning repeats. */
export const plainNotes = ({ notes = [], warningIndexes = [] }: JobNotes = {}): string[] =>
  notes.filter((_, i) => !warningIndexes.includes(i));
