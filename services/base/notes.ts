/** Sentences for the user. A warning is in both lists, because programs of earlier releases pass on and show only `notes`. */
export interface Notes {
  notes?: string[];
  /** Those of the `notes` that say why a result may be wrong. */
  warnings?: string[] | undefined;
}

export const asWarnings = (warnings: string[] = []): Notes => joinNotes({ notes: warnings, warnings });

/** Concatenates the notes of the parts, and leaves out empty lists. An array stands for notes that are not warnings. */
export function joinNotes(...parts: (Notes | string[] | undefined)[]): Notes {
  const all = parts.map((part = {}): Notes => (Array.isArray(part) ? { notes: part } : part));
  const [notes, warnings] = [all.flatMap(({ notes = [] }) => notes), all.flatMap(({ warnings = [] }) => warnings)];
  return { ...(notes.length > 0 && { notes }), ...(warnings.length > 0 && { warnings }) };
}

export const changeLists = ({ notes = [], warnings = [] }: Notes, change: (list: string[]) => string[]): Notes =>
  joinNotes({ notes: change(notes), warnings: change(warnings) });

/** Begins each note with the name of the task or table that it is about. */
export const notesAbout = (subject: string, notes: Notes = {}): Notes =>
  changeLists(notes, (list) => list.map((note) => `${subject}: ${note}`));

export const withoutNotes = (notes: Notes, { notes: removed = [] }: Notes): Notes =>
  changeLists(notes, (list) => list.filter((note) => !removed.includes(note)));
