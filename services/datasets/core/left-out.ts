/** Extra field of a task's `SplitsFile` that reports skipped hidden files. */
export interface LeftOut {
  /** One note for the user per pattern that also matches hidden files. */
  leftOut?: string[];
}
