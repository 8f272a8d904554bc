/** The versions of the stored data that a task has read. Planning collects them, and publishing records them as lineage. */

/** A file pattern, or the task's source for a SQL table, whose further fields select partitions. */
export type InputSource = { pattern: string; withHidden?: true } | { sqlTable: string };

/** A file's path and version. The version is null if it is unknown. */
export type FileVersion = [path: string, version: string | null];

export interface InputVersions {
  source: InputSource;
  /** For a SQL table: its files, and an entry for its columns. */
  files: FileVersion[];
}

/** The inputs of one task, or the Pangu path of a JSON file with them if they are many. */
export type StoredInputs = InputVersions[] | string;
