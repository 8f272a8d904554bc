/** Extends a task's list of input ranges (`SplitsFile`) with notes about hidden files, such as `_SUCCESS`, that were left out of its input. */
export interface LeftOut {
  /** One note for the user per pattern that also matches hidden files. */
  leftOut?: string[];
}
