/** A part of a task's list of splits. */
export interface LeftOut {
  /** A sentence for each pattern that also matches hidden files. */
  leftOut?: string[];
}
