/** Cursors, appended batches, kept outputs and the markers in outside databases have a job's first name. So a rename rewrites none of them. */

/** A job, or its document. */
interface Named {
  name?: unknown;
  renamedFrom?: unknown;
}

/** The oldest first. */
export const formerNamesOf = ({ renamedFrom }: Named): string[] => [renamedFrom].flat().filter((name) => typeof name === 'string');

export const firstNameOf = (job: Named): string => formerNamesOf(job)[0] ?? String(job.name);
